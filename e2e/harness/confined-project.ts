// A Compose project that shows how its containers are confined, for the tests on Keelson OS and on Debian.
import { expect } from "vitest";

/** Runs a script where fleetctl reaches the cluster, and returns its output. */
type Shell = (script: string) => Promise<string>;

export const CONFINED = "keelson-container (enforce)";
/** An emulated machine can take more than 10 seconds to answer. */
export const FLEETCTL = "fleetctl --request-timeout 120";

/** Returns the service `store`, which has the volume `data`. It notes each SIGTERM there, and its health check notes its own profile. */
export const formatStore = (image: string, keys = "", mounts = ""): string => `
  store:
    image: ${image}
    restart: always
    command: [sh, -c, 'trap "echo TERM >>/data/signals; exit" TERM; sleep 86400 & wait']
    stop_grace_period: 1m
    healthcheck: { test: cat /proc/self/attr/current >/tmp/health, interval: 1m, timeout: 2m }
    volumes: [data:/data, ${mounts}]
    ${keys}`;

/** Returns a service that has the capability to mount. It has no network, which is slow to set up under emulation. */
export const formatMounter = (name: string, image: string, keys = ""): string =>
  `\n  ${name}: { image: ${image}, restart: always, command: busybox sleep 86400, network_mode: none, stop_signal: SIGKILL, cap_add: [SYS_ADMIN], ${keys} }`;

/** Returns a script that writes and deploys a project. */
export const deployProject = (project: string, services: string): string => `mkdir -p ${project}; cd ${project}
echo private >key; chmod 600 key
cat >compose.yaml <<'END'
volumes: { data: {} }
services:${services}
END
${FLEETCTL} deploy --no-resolve-image .`;

/** Returns a script that runs another one in the container of a service. */
export const inside = (service: string, script: string): string =>
  `${FLEETCTL} exec ${service} -- sh -ec '${script}' </dev/null`;

/** Prints the profile of its container, and whether that may mount. */
export const TRY_MOUNT =
  "cat /proc/1/attr/current; mount -t tmpfs test /tmp 2>/dev/null && echo mounted || echo denied";

/** The `store` of the project `new` has a user namespace and no_new_privs, which crun each handles in a way of its own. */
export const formatNewStore = (image: string): string =>
  formatStore(
    image,
    `userns_mode: auto
    user: "0:0"
    security_opt: [no-new-privileges]
    x-fleet: { BackupCommand: "sh -c 'cd /run/backup/new_data; cp /data/* .; cat /proc/self/attr/current >backup'" }`,
    "./key:/key:ro",
  );

/** Checks the profile of a `store`, of its health check and of `exec`. Its processes must also be able to signal each other, and to use a Unix socket. */
export async function expectConfined(sh: Shell, service: string): Promise<void> {
  const script = `cat /proc/1/attr/current /tmp/health /proc/self/attr/current
syslogd -n -O /tmp/log & until logger socket && grep -so socket /tmp/log; do sleep 1; done | uniq; kill $!`;
  expect((await sh(inside(service, script))).split("\n")).toEqual([CONFINED, CONFINED, CONFINED, "socket", ""]);
}

/** Checks the user namespace of `new-store`, and then backs its volume up and restores it. Afterwards /data/rows has the line `new`. */
export async function expectNewStoreToWork(sh: Shell): Promise<void> {
  await expectConfined(sh, "new-store");
  const look = `echo new >/data/rows; echo 127.0.0.1 added >>/etc/hosts; cat /proc/self/uid_map /key; stat -c "%u %a" /key; grep NoNewPrivs /proc/1/status`;
  expect(await sh(inside("new-store", look))).toMatch(/^ +0 +\d{6,} +65536\nprivate\n0 600\nNoNewPrivs:\t1\n$/);
  await sh(`${FLEETCTL} backup run new-store
${inside("new-store", "echo later >/data/rows")}
${FLEETCTL} backup restore new-store`);
  expect(await sh(inside("new-store", "cat /data/rows /data/backup"))).toBe(`new\n${CONFINED}\n`);
}
