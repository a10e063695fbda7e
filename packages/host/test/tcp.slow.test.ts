import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { runProcess, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { probeTcp } from "../src/tcp.ts";

const canUnshare = process.getuid?.() === 0 && spawnSync("unshare", ["--net", "--mount", "true"]).status === 0;
if (!canUnshare) process.stdout.write("skipping the test of machines without IPv6: it needs root and namespaces\n");

it("distinguishes a server, a host without one, and no answer", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  expect(await probeTcp(url, 60_000)).toBe("open");
  expect(await probeTcp(url, 60_000, AbortSignal.abort())).toBe("silent");
  server.close();
  await once(server, "close");
  expect(await probeTcp(url, 60_000)).toBe("refused");
  for (const invalid of ["not a url", "unix:///run/etcd.sock"]) expect(await probeTcp(invalid, 60_000)).toBe("silent");
});

it.skipIf(!canUnshare)("does not wait for addresses of a family to which the machine has no route", async () => {
  await using dir = await tempDir("routes");
  const script = `import { ACROSS_SLOW_LINKS } from "${import.meta.dirname}/../src/route.ts";
    for (const host of ["both.test", "six.test", "localhost"])
      ACROSS_SLOW_LINKS.lookup(host, { all: true }, (_, found) => console.log(host, ...found.map(({ address }) => address).sort()));`;
  await writeFile(dir.join("look.ts"), script);
  await writeFile(
    dir.join("hosts"),
    "127.0.0.1 localhost\n::1 localhost\n10.99.0.2 both.test\n2001:db8::2 both.test\n2001:db8::2 six.test\n",
  );
  const setup = `mount --bind ${dir.join("hosts")} /etc/hosts; ip link set lo up; ip link add wan type veth peer name far; ip link set far up; ip link set wan up
    ip addr add 10.99.0.1/24 dev wan; exec ${process.execPath} --no-warnings ${dir.join("look.ts")}`;
  const { stdout, stderr } = await runProcess("unshare", ["--net", "--mount", "sh", "-c", setup]);
  expect(stderr).toBe("");
  expect(stdout.trim().split("\n").toSorted()).toEqual([
    "both.test 10.99.0.2",
    "localhost 127.0.0.1 ::1",
    "six.test 2001:db8::2",
  ]);
});
