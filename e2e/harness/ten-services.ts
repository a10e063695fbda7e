import { webImage } from "./registry.ts";
import { type ServiceSite, webFile } from "./service-site.ts";

/**
 * Writes the files of ten services with 14 replicas: four web services with two replicas and a health path, three with a TCP port, and three without a
 * port. Returns their names, which all begin with `ten-`.
 */
export async function writeTenServices(cluster: ServiceSite): Promise<string[]> {
  await cluster.registry.push("ten:1", {
    ...webImage("hello"),
    command: ["/bin/busybox", "httpd", "-fp8080", "-h/www"],
  });
  const format = (container: string, keys: string) => webFile(container, keys, "registry.example/ten:1");
  const files = [
    ...[1, 2, 3, 4].map((n) => [
      `ten-web${n}`,
      format("", `Replicas=2\nPort=8080/http\nHealthPath=/\nHost=web${n}.test`),
    ]),
    ...[1, 2, 3].map((n) => [`ten-tcp${n}`, format("", "Port=8080")]),
    ...[1, 2, 3].map((n) => [`ten-worker${n}`, format("Exec=/bin/busybox sleep 86400", "")]),
  ];
  await cluster.write(Object.fromEntries(files.map(([name, text = ""]) => [`${name}.container`, text])));
  return files.map(([name = ""]) => name);
}
