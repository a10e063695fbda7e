// One member in a process of its own, as upstream's is: node bench/member.ts OPTIONS, which are EtcdOptions as JSON.
import { Etcd, type EtcdOptions } from "@keelson/etcd";

// As the program does it.
const heapAtRest = new URL("../../linux/src/heap-at-rest.ts", import.meta.url).href;
// @boundaries-ignore The benchmark loads this module by its path.
const heap = (await import(heapAtRest)) as Record<"compileOnlyHotCode" | "shrinkHeapAtRest", () => void>;
heap.compileOnlyHotCode();
heap.shrinkHeapAtRest();
const etcd = await Etcd.start(JSON.parse(process.argv[2] ?? "{}") as EtcdOptions);
await etcd.ready;
process.stdout.write(`ready ${etcd.clientUrls[0]}\n`);
process.on("SIGTERM", () => void etcd.close().then(() => process.exit(0)));
