import { cp, mkdir, readFile, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { run } from "@keelson/host/command";
import { makeBoxLayout, PodMachine, problem } from "@keelson/pods/testing";
import { eventually, scaled } from "@keelson/testkit";
import { expect, it } from "vitest";

const ROOT = resolve(import.meta.dirname, "../../..");
const PAGE = join(ROOT, "docs/guides/containers.md");
const GENERATOR = join(ROOT, "image/rootfs/usr/lib/systemd/system-generators/rkt-generator");

/** Programs of busybox that stand for the images of the page. The database is only ready after a while, and wants its password. */
const IMAGES: Readonly<Record<string, string>> = {
  "docker.io/library/postgres:17": `[ "$(cat "$POSTGRES_PASSWORD_FILE")" = "correct horse" ] || exit 9
    echo started >>/var/lib/postgresql/data/log
    printf '#!/bin/sh\\ntest -e /ready' >/bin/pg_isready; chmod 755 /bin/pg_isready
    sleep 1; touch /ready; while :; do echo rows | nc -l -p 5432; done`,
  "docker.io/library/nginx:1.29": `echo 'hosts: files' >/etc/nsswitch.conf; until rows=$(nc db 5432 </dev/null); do sleep 0.1; done
    while :; do printf 'HTTP/1.0 200 OK\\r\\n\\r\\n%s\\n' "$rows" | nc -l -p 80; done`,
};

it.skipIf(problem !== undefined)(
  "docs/guides/containers.md: every command does what the page says",
  async () => {
    await using machine = await PodMachine.boot({});
    await machine.install("rkt");
    for (const [i, [name, script]] of Object.entries(IMAGES).entries()) {
      const work = join(machine.directory, `image-${i}`);
      const layout = join(machine.directory, `rkt/layout-${i}`);
      await mkdir(work);
      await makeBoxLayout(work, layout);
      const command = ["sh", "-c", script].map((word) => `--config.cmd=${word}`);
      await run(["umoci", "config", "--image", `${layout}:box`, ...command]);
      await run(["umoci", "config", "--image", `${layout}:box`, "--config.volume=/var/lib/postgresql/data"]);
      expect(await machine.shell(`rkt fetch --name=${name} /var/lib/rkt/layout-${i}`)).toMatchObject({ exitCode: 0 });
    }
    await cp(GENERATOR, join(machine.directory, "rkt/rkt-generator"));
    await machine.sh(
      "mkdir -p /run/systemd/system-generators && cp /var/lib/rkt/rkt-generator /run/systemd/system-generators/",
    );

    // This machine has no AppArmor. The group `confinement` covers that section.
    const page = (await readFile(PAGE, "utf8")).replace(/^## If AppArmor .*?(?=^## )/ms, "");
    const blocks = [...page.matchAll(/^```sh\n([\s\S]*?)^```/gm)].map((match) => match[1] ?? "");
    expect(blocks).toHaveLength(3);
    const answer = async (port: number) =>
      await eventually(
        async () => {
          const { stdout } = await machine.shell(`timeout 2 busybox wget -q -O - http://127.0.0.1:${port}/`);
          return stdout === "" ? undefined : stdout;
        },
        { timeoutMs: 60_000, what: `an answer on port ${port}` },
      );
    const perform = async (block = "") => {
      await writeFile(join(machine.directory, "rkt/page.sh"), `set -eux\n${block}`);
      const { exitCode, stdout, stderr } = await machine.box.exec(["sh", "/var/lib/rkt/page.sh"], {
        check: false,
        timeoutMs: 300_000,
      });
      const log = exitCode === 0 ? "" : await machine.sh("journalctl -o cat -n 50");
      expect(exitCode, `${stdout}\n${stderr}\n${log}`).toBe(0);
      return stdout;
    };
    await perform(blocks[0]);
    expect(await perform(blocks[1])).toMatch(/^state=running$[^]*^app-db-health=healthy$/m);
    expect(await answer(8080)).toBe("rows\n");
    await perform(blocks[2]);
    expect(await answer(8081)).toBe("rows\n");
    // The database went on while the web server restarted.
    expect(await machine.sh("cat /var/lib/rkt/volumes/systemd-data/log")).toBe("started");
  },
  scaled(1_200_000),
);
