// Writes machine.tar.gz with the rkt of an earlier version: node writer.ts CHECKOUT. The packages of the checkout must be installed.
import { join, resolve } from "node:path";
import { run } from "@keelson/host/command";
import type * as Harness from "@keelson/pods/testing";

const [checkout = ""] = process.argv.slice(2).map((path) => resolve(path));
const harness = join(checkout, "packages/runtime/test/harness/machine.ts");
// @boundaries-ignore This is the harness of the earlier release, in its own clone.
const { PodMachine, makeBoxLayout } = (await import(harness)) as typeof Harness;

const IMAGE = "localhost/box:1";
const SERVER = `sh -c "trap 'exit 0' TERM; echo up; while :; do sleep 0.05; done"`;
const ANSWER = `sh -c 'while :; do echo hello | nc -l -p 80; done'`;
const WEB = `[Unit]
Description=Web
[Container]
Image=${IMAGE}
Exec=sh -c "echo x >>/data/starts; echo x >>/keep/starts; while :; do cat /data/starts | nc -l -p 80; done"
PublishPort=8081:80
Volume=files:/data
Environment=A=1
StopTimeout=0
[Service]
Restart=always
`;

await using machine = await PodMachine.boot({});
const shell = async (script: string) => {
  const { exitCode, stdout, stderr } = await machine.shell(`set -eu; cd /var/lib/rkt; ${script}`);
  process.stdout.write(`${stdout}${stderr}`);
  if (exitCode !== 0) throw new Error(`${script}: exit status ${exitCode}`);
};
const store = join(machine.directory, "rkt");
await run([process.execPath, join(checkout, "scripts/bundle.ts"), join(checkout, "apps/rkt"), join(store, "program")], {
  timeoutMs: 600_000,
});
await makeBoxLayout(machine.directory, join(store, "layout"));
await run(["umoci", "config", "--image", `${store}/layout:box`, "--config.volume", "/keep"]);
await shell(`printf '#!/bin/sh\\nexec ${process.execPath} /var/lib/rkt/program/rkt.mjs "$@"\\n' >/usr/bin/rkt; chmod 755 /usr/bin/rkt
  rkt fetch --name=${IMAGE} /var/lib/rkt/layout`);

await shell(`rkt prepare --pod-name=single --net=host ${IMAGE} --name=app --memory=64Mi -- ${SERVER}
  rkt prepare --pod-name=several --net=default ${IMAGE} --name=init -- sleep 0.1 --- ${IMAGE} --name=server -- ${SERVER}
  rkt prepare --pod-name=port --port=80-tcp:8080 ${IMAGE} --name=app --stop-timeout=0 -- ${ANSWER}
  mkdir -p volumes/data; echo kept >volumes/data/x
  rkt prepare --pod-name=volume --net=none --volume=data,kind=host,source=/var/lib/rkt/volumes/data --volume=own,kind=empty,mode=1777 \\
    ${IMAGE} --name=app --mount=volume=data,target=/data --mount=volume=own,target=/own -- sh -c 'cat /data/x; touch /own/x /keep/x && exit 5'
  rkt run --pod-name=ended --net=host ${IMAGE} --name=app -- sh -c 'exit 3' || test $? = 3`);
await machine.sh(`cat >/run/web.container <<'END'\n${WEB}END`);
await shell(`mkdir units-of-old; rkt generate /run/web.container >units-of-old/web.service
  cp units-of-old/web.service /run/systemd/system; systemctl daemon-reload; systemctl start web
  until [ -s volumes/files/starts ]; do sleep 0.05; done; systemctl stop web; rkt list`);

// Layers are only there by name, and without that of the harness: busybox is too large for a repository. The nameserver was that of the host.
await shell(`rm -r layout program test-images.json layers/sha256-0000*; for layer in layers/*; do : >$layer; done
  find pods -name resolv.conf | while read -r file; do : >$file; done; find . | sort`);
await run(["tar", "-C", store, "--numeric-owner", "--sort=name", "-czf", join(import.meta.dirname, "machine.tar.gz"), "."]);
