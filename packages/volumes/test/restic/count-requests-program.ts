// Counts the requests that a log volume makes to S3, with the restic on the PATH. It needs root.
// Usage: node packages/volumes/test/restic/count-requests-program.ts upload|direct BYTES_PER_MINUTE MINUTES
import { ResticLab } from "./lab.ts";
import { LogShipper, startCountedS3 } from "./shipper.ts";

const [route, bytes, minutes] = process.argv.slice(2);
if (route !== "upload" && route !== "direct") throw new Error("the first argument must be upload or direct");

await using stack = new AsyncDisposableStack();
const lab = stack.use(await ResticLab.start());
const requests = await startCountedS3(stack, lab);
const shipper = new LogShipper(lab, "log", route);

async function count(label: string, action: () => Promise<unknown>): Promise<void> {
  requests.length = 0;
  await action();
  const byMethod = Map.groupBy(requests, (line) => (/[?&]prefix=/.test(line) ? "LIST" : line.split(" ")[0]));
  const details = [...byMethod].map(([method, lines]) => `${lines.length} ${method}`);
  process.stdout.write(`${label}: ${requests.length} (${details.join(", ")})\n`);
}

await lab.sh("mkdir -p log/wal; touch log/keelson-log");
const first = await shipper.ship();
await count("a minute without changes", () => shipper.ship());
let last = first;
for (let minute = 1; minute <= Number(minutes); minute++) {
  await lab.sh(`head -c ${Number(bytes)} /dev/urandom >log/wal/${minute}`);
  await count(`minute ${minute}`, async () => {
    last = await shipper.ship();
  });
}
const prune = () => shipper.prune([first.snapshot, last.snapshot]);
await count("the prune of these minutes", prune);
await count("a prune without changes", prune);
await lab.sh("rm log/wal/*");
const emptied = await shipper.ship();
await count("the prune that frees their data", () => shipper.prune([emptied.snapshot]));
