// The time of `fleetctl deploy` for a new image, with three containers that each need 2 s to start, on three machines with systemd and mTLS.
//   npm run bench -- rollout
import { type Figure, notMeasured } from "@keelson/testkit";
import { whyNot } from "../harness/kinds.ts";
import { webImage, whyNoRegistry } from "../harness/registry.ts";
import { ServiceSite, webFile } from "../harness/service-site.ts";
import { finish } from "./finish.ts";
import { measureInTurns, median } from "./turns.ts";

const [part, what] = ["rollout", "deploy of 3 replicas that start in 2 s"];
const NAMES = ["m1", "m2", "m3"];
const ROUNDS = 3;
const COMMAND = ["/bin/sh", "-c", "/bin/busybox sleep 2; exec /bin/busybox httpd -f -p 8080 -h /www"];

async function measure(cluster: ServiceSite): Promise<Figure> {
  let version = 0;
  const deploy = async (setting: string) => {
    const image = `web:${++version}`;
    await cluster.registry.push(image, { ...webImage(image), command: COMMAND });
    const keys = `Replicas=3\nPort=8080/http\nHealthPath=/\nHost=shop.example\n${setting}`;
    await cluster.write({ "web.container": webFile("", keys, `registry.example/${image}`) });
    const startMs = performance.now();
    await cluster.site.sh("fleetctl deploy web.container");
    return (performance.now() - startMs) / 1_000;
  };
  await deploy("");
  const [value, inTurn = 0] = (await measureInTurns(["", "Parallelism=1"], ROUNDS, deploy)).map(median);
  return { part, what, unit: "s", value, atMost: 14, upstream: { name: "Parallelism=1", value: inTurn } };
}

const reason = whyNot("container") ?? whyNoRegistry();
if (reason === undefined) {
  await using parts = new AsyncDisposableStack();
  const cluster = await ServiceSite.create(parts, NAMES);
  // The timeouts that users get.
  await cluster.start(NAMES);
  finish([await measure(cluster)]);
} else finish([notMeasured(part, what, "s", reason)]);
