// A server with two connected network interfaces, whose hardware clock has lost the time.
import { once } from "node:events";
import { appendFile, readFile } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { probeAcceleration } from "@keelson/cluster/qemu";
import { run } from "@keelson/host/command";
import { ensureImage, imagePaths } from "@keelson/image-builder";
import { scaled, TestCa, tempDir } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { fileEntry } from "../harness/hypervisors.ts";
import { whyNot } from "../harness/kinds.ts";
import { Lan, whyNoLan } from "../harness/lan.ts";
import { Server, STEP_MS } from "../harness/server.ts";
import { ROOT } from "../harness/tools.ts";

const reason = whyNot("qemu") ?? (await whyNoLan());
if (reason !== undefined) process.stdout.write(`skipped: the network of a first boot: ${reason}\n`);

describe.skipIf(reason !== undefined)(
  "a server with two interfaces and a wrong clock",
  { timeout: scaled(STEP_MS) },
  () => {
    const parts = new AsyncDisposableStack();
    let machine: Server;
    let url: string;
    const poll = (script: string) =>
      expect.poll(() => machine.output(script), { interval: 2_000, timeout: scaled(300_000) });

    beforeAll(async () => {
      const work = parts.use(await tempDir("first-boot"));
      const read = (name: string) => readFile(work.join(name), "utf8");
      const sh = (script: string) => run(["sh", "-ec", script], { cwd: work.path, timeoutMs: scaled(STEP_MS) });
      const image = imagePaths(parts.use(await ensureImage({ repository: ROOT })).directory);

      new TestCa(work.path).issue("files", { hosts: ["files.lan.example"] });
      const tls = { cert: await read("files.crt"), key: await read("files.key") };
      const files = parts.use(createServer(tls, (_, response) => response.end("hello")).listen(0, "127.0.0.1"));
      await once(files, "listening");
      const lan = parts.use(await Lan.create(["m1"], { files: (files.address() as AddressInfo).port }));
      url = `https://${lan.serviceOf("files")}/`;

      const { address } = lan.cardOf("m1");
      const gateway = address.replace(/\d+$/, "2");
      await sh(`KEELSON_HOME=$PWD/home ${ROOT}bin/osctl cluster create prod --addresses ${address} --gateway ${gateway}
      qemu-img create -f qcow2 -F raw -b ${image.disk} disk`);
      const security = { tls: { certificate_authorities: [{ inline: await read("ca.crt") }] } };
      await appendFile(
        work.join("prod/m1.bu"),
        `${fileEntry("/etc/systemd/timesyncd.conf.d/own.conf", "[Time]", `NTP=${gateway}`)}    - { path: /etc/fetched, contents: { source: "${url}" } }
ignition: ${JSON.stringify({ security })}\n`,
      );
      machine = parts.use(
        await Server.create({
          name: "m1",
          directory: work.join("m1"),
          acceleration: await probeAcceleration("qemu-system-x86_64", image.kernel),
          firmware: "bios",
          drives: [],
          lan,
          cardModel: "virtio-net-pci",
          extra: [
            ["-rtc", "base=2020-01-01", "-fw_cfg", "name=opt/com.coreos/config,file=../prod/m1.bu"],
            ["-drive", "if=none,id=system,file=../disk", "-device", "virtio-blk-pci,drive=system,bootindex=0"],
            // This interface has a link, but leads nowhere.
            ["-netdev", "hubport,id=spare,hubid=1", "-device", "virtio-net-pci,netdev=spare,romfile="],
          ].flat(),
        }),
      );
      await machine.boot();
    }, scaled(STEP_MS));
    afterAll(() => parts.disposeAsync(), scaled(STEP_MS));

    it("sets its clock, so that its first boot can download a file by HTTPS", async () => {
      await poll("cat /etc/fetched").toBe("hello");
    });

    it("keeps its address on the interface that reaches the gateway, even after that one has lost its link", async () => {
      const countRoutes = "ip -4 route show default | grep -vc linkdown";
      await poll(countRoutes).toBe("1\n");
      await machine.monitor("set_link", { name: "lan", up: false });
      await poll(countRoutes).toBe("0\n");
      await machine.monitor("set_link", { name: "lan", up: true });
      await poll(`curl -skm 20 ${url}; ${countRoutes}`).toBe("hello1\n");
    });
  },
);
