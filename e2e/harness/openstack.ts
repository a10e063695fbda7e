import { once } from "node:events";
import { createWriteStream } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { rootCertificates } from "node:tls";
import { run } from "@keelson/host/command";
import { debianTree } from "@keelson/testkit";

interface ServerRequest {
  readonly name: string;
  readonly key_name: string;
  readonly user_data: string;
}

/**
 * Serves as much of Glance and Nova as the client needs to upload an image and create a server: `uploaded` and `config-2.iso` in a directory. Key
 * pairs are its files `NAME.pub`. Returns a shell function that runs Debian's client there.
 */
export async function serveOpenStack(parts: AsyncDisposableStack, directory: string): Promise<string> {
  const client = await debianTree(["base-files", "python3-openstackclient"], "trixie");
  if (!client.ok) throw new Error(client.reason);
  // The client needs this file, which the script of a package would make.
  await writeFile(join(client.dir, "etc/ssl/certs/ca-certificates.crt"), rootCertificates.join("\n"));
  const server = parts.use(
    createServer((request, response) => {
      void answer(request, directory).then((body) =>
        response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(body)),
      );
    }),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const flags = `--os-auth-type none --os-endpoint http://127.0.0.1:${(server.address() as AddressInfo).port}/v2`;
  const inside = `mount --bind . "$0/tmp"; exec env -i HOME=/tmp unshare --root "$0" --wd /tmp /usr/bin/python3 -m openstackclient.shell ${flags} "$@"`;
  return `openstack() { unshare --mount sh -ec '${inside}' '${client.dir}' "$@" <&-; }\n`;
}

async function answer(request: IncomingMessage, directory: string): Promise<unknown> {
  const [, , kind] = (request.url ?? "").split(/[/?]/);
  if (request.method === "PUT") await pipeline(request, createWriteStream(join(directory, "uploaded")));
  if (request.method === "POST" && kind === "servers")
    await writeConfigDrive(((await json(request)) as { server: ServerRequest }).server, directory);
  const one = { id: "1", name: "one", status: "active" };
  if (kind === "images") return { ...one, images: [] };
  if (kind === "flavors") return { flavor: one };
  if (kind === "servers") return { server: { ...one, flavor: one, image: one, addresses: {}, metadata: {} } };
  return {
    versions: [{ id: "v2.1", status: "CURRENT", links: [{ rel: "self", href: `http://${request.headers.host}/v2` }] }],
  };
}

async function writeConfigDrive(
  { name, key_name: key, user_data: data }: ServerRequest,
  directory: string,
): Promise<void> {
  const files = join(directory, "drive/openstack/latest");
  await mkdir(files, { recursive: true });
  await writeFile(join(files, "user_data"), data, "base64");
  await writeFile(
    join(files, "meta_data.json"),
    JSON.stringify({ hostname: name, public_keys: { [key]: await readFile(join(directory, `${key}.pub`), "utf8") } }),
  );
  await run(["xorrisofs", "-quiet", "-r", "-V", "config-2", "-o", "config-2.iso", "drive"], { cwd: directory });
}
