import { cp } from "node:fs/promises";
import { join, resolve } from "node:path";
import { makeBoxLayout, PodMachine, problem } from "@keelson/pods/testing";
import { expect, it } from "vitest";

const GENERATOR = resolve(import.meta.dirname, "../../../image/rootfs/usr/lib/systemd/system-generators/rkt-generator");
const SERVER = `Image=localhost/box:1\nExec=sh -c "trap 'exit 0' TERM; while :; do sleep 0.05; done"\n`;
const FILES: Readonly<Record<string, string>> = {
  "shop.network": "[Network]\n",
  "files.volume": "[Volume]\n",
  "group.pod": "[Pod]\nPublishPort=8081:81\n",
  "member.container": `[Container]\n${SERVER}Pod=group.pod\n`,
  "web.container": `[Container]\n${SERVER}Network=shop.network\nPublishPort=8080:80\nVolume=files.volume:/data\nVolume=/scratch\nTmpfs=/cache
EnvironmentFile=/etc/web.env\nSecret=token,type=env,target=TOKEN\nHealthCmd=true\nNotify=healthy\nAutoUpdate=registry\nMemory=64m\n`,
};

it.skipIf(problem !== undefined)(
  "a restart without changes starts no Node, and one after a change starts it once",
  async () => {
    await using machine = await PodMachine.boot({});
    const sh = async (script: string) => {
      const { exitCode, stdout, stderr } = await machine.shell(`set -eu; ${script}`);
      if (exitCode !== 0) throw new Error(`${script}: exit status ${exitCode}: ${stdout}${stderr}`);
      return stdout.trimEnd();
    };
    await machine.install("rkt");
    await makeBoxLayout(machine.directory, join(machine.directory, "rkt/layout"));
    await cp(GENERATOR, join(machine.directory, "rkt/rkt-generator"));
    for (const [name, text] of Object.entries(FILES))
      await sh(`mkdir -p /etc/containers/systemd; cat >/etc/containers/systemd/${name} <<'END'\n${text}END`);
    await sh(`rkt fetch --name=localhost/box:1 /var/lib/rkt/layout; echo A=1 >/etc/web.env; printf x | rkt secret create --driver=file token -
    mkdir -p /run/systemd/system-generators; cp /var/lib/rkt/rkt-generator /run/systemd/system-generators/
    rkt generate --keep; systemctl daemon-reload; systemctl start web member`);

    // Node runs only as rkt, which now records each of its processes.
    await sh(`sed -i '2i echo "$1" >>/run/started' /usr/bin/rkt`);
    const restart = async (units: string) =>
      await sh(`: >/run/started; systemctl restart ${units}; systemctl is-active --quiet ${units}; cat /run/started`);
    expect(await restart("web member group-pod")).toBe("");
    await sh("echo A=2 >/etc/web.env");
    expect(await restart("web")).toBe("prepare");
    expect(await restart("web")).toBe("");
  },
);
