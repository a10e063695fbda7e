// A container that is added to a pod that runs, as a CRI server does with its sandboxes.
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { eventually } from "@keelson/testkit";
import { expect, it } from "vitest";
import {
  containerFiles,
  containerId,
  containerSettings,
  netServiceName,
  parsePlan,
  podContainer,
  script,
  systemdRunArguments,
} from "../src/index.ts";
import { PodMachine, problem } from "./harness/machine.ts";

it.skipIf(problem !== undefined)("a container joins the network and the processes of a pod that runs", async () => {
  await using machine = await PodMachine.boot();
  const server = ["busybox", "--name=server", "--", "httpd", "-f", "-p", "8080", "---"];
  const { uuid } = await machine.ok<{ uuid: string }>(
    "run",
    ...server,
    "busybox",
    "--name=idle",
    "--",
    "sleep",
    "1000",
  );
  const state = `crun --root=/run/rkt/crun state ${containerId(uuid, "server")}`;
  await eventually(async () => (await machine.sh(state)).includes('"running"'), {
    what: "the container of the server",
  });
  const { pid } = JSON.parse(await machine.sh(state)) as { readonly pid: number };

  const onHost = join(machine.directory, "rkt/pods/run", uuid);
  const directory = `/var/lib/rkt/pods/run/${uuid}`;
  const plan = parsePlan(await readFile(join(onHost, "plan.json"), "utf8"));
  const [app] = plan.apps;
  if (app === undefined) throw new Error("the pod has no app");
  const args = ["sh", "-c", "until wget -O /dev/null http://127.0.0.1:8080/bin/sh; do sleep 0.1; done; ps"];
  const container = {
    ...podContainer(plan, app, directory),
    name: "added",
    id: `${uuid}-added`,
    process: { ...app.process, args },
    namespaces: { network: { unit: netServiceName(uuid) }, ipc: "own", pid: { pid }, cgroup: "own" },
  } as const;
  await mkdir(join(onHost, "apps/added"), { mode: 0o700 });
  for (const { path, content, mode } of containerFiles(container))
    await writeFile(join(onHost, path), content, { mode });
  const [program, ...words] = systemdRunArguments({
    name: "added.service",
    description: "added container",
    settings: containerSettings(container),
    argv: [script("rt-exec"), directory, "added"],
  });
  const { stdout } = await machine.box.exec([program, "--pipe", "--wait", ...words]);
  expect(stdout).toContain("httpd -f -p 8080");
  expect(stdout).not.toContain("systemd");
  expect(await machine.sh(`systemctl is-active ${netServiceName(uuid)}`)).toBe("active");
});
