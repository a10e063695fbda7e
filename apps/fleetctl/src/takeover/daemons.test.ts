import { expect, it } from "vitest";
import { findSocket } from "./daemons.ts";

it.for([
  ["0\t/usr/sbin/dockerd -H fd:// --containerd=/run/containerd/containerd.sock \t", "/var/run/docker.sock"],
  [
    "0\tdockerd --group docker --exec-root=/run/snap.docker --pidfile=/run/snap.docker/docker.pid \t",
    "/var/run/docker.sock",
  ],
  ["0\tdockerd --host=unix:///run/other.sock \t", "/run/other.sock"],
  ["1000\tdockerd \t/run/user/1000", "/run/user/1000/docker.sock"],
])("finds the socket of %j", ([line = "", socket]) => {
  expect(findSocket(line)).toBe(socket);
});
