import { PodMachine, problem } from "@keelson/pods/testing";
import { eventually } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { chooseRanges, networkConfiguration } from "../src/core/network-list.ts";

const SETTINGS = {
  name: "systemd-shop",
  driver: "bridge",
  ranges: [],
  hasIpv6: false,
  isInternal: false,
  hasNames: true,
  nameservers: [],
  options: {},
} as const;

describe.skipIf(problem !== undefined)("pods in the network of a .network file", () => {
  let machine: PodMachine;
  beforeAll(async () => {
    machine = await PodMachine.boot({ busybox: { files: { "etc/nsswitch.conf": "hosts: files\n" } } });
    const list = JSON.stringify(networkConfiguration(SETTINGS, chooseRanges(SETTINGS, [])));
    await machine.sh(`mkdir -p /run/rkt/net.d; echo '${list}' >/run/rkt/net.d/shop.conflist`);
  });
  afterAll(async () => {
    await machine?.[Symbol.asyncDispose]();
  });

  it("reach each other by name, also when the other one starts later or was killed", async () => {
    const start = async (name: string, script: string) => {
      const argv = [`--net=systemd-shop:ALIAS=${name}`, "busybox", "--", "sh", "-c", script];
      return (await machine.ok<{ uuid: string }>("run", ...argv)).uuid;
    };
    const client = await start("web", "until nc db 80; do sleep 0.1; done; sleep 1000");
    const server = await start("db", "while :; do echo hello from db | nc -l -p 80; done");
    const unit = `rkt-${client.replaceAll("-", "")}-busybox`;
    await eventually(async () => (await machine.sh(`journalctl -o cat -u ${unit}`)).includes("hello from db"));
    const hosts = `cat /var/lib/rkt/pods/run/${client}/etc/hosts`;
    expect(await machine.sh(hosts)).toMatch(/^10\.89\.\d+\.\d+ db *$/m);
    await machine.ok("stop", server, "--force");
    await eventually(async () => !(await machine.sh(hosts)).includes(" db"));
    await machine.ok("stop", client, "--force");
    await eventually(async () => (await machine.sh("ls /run/rkt/names")) === "");
  });
});
