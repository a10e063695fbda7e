import { expect, it } from "vitest";
import { noteBefore, sysctlPaths, undoCommands } from "./undo.ts";

const unit = (name: string, activity: string, fileState: string) => ({
  names: [name],
  activity,
  fileState,
  files: [],
  settings: "",
});
const lines = (commands: readonly (readonly string[])[]) => commands.map((command) => command.join(" "));

it("returns units and the host name to what they were before the first change of a trial", () => {
  const first = noteBefore(
    [
      ["systemctl", "stop", "old"],
      ["systemctl", "disable", "old"],
      ["systemctl", "enable", "new"],
      ["hostname", "b"],
      ["networkctl", "reload"],
      ["systemctl", "start", "new"],
    ],
    { units: [unit("old", "active", "enabled")], hostname: "a" },
  );
  const second = noteBefore(
    [
      ["hostname", "c"],
      ["systemctl", "restart", "new", "fleetd"],
      ["systemctl", "start", "old"],
    ],
    { units: [unit("new", "active", "enabled"), unit("fleetd", "activating", "enabled")], hostname: "b" },
    first,
  );
  const { early, late } = undoCommands(second);
  expect(lines(early)).toEqual(["systemctl stop new", "systemctl disable new"]);
  expect(lines(late)).toEqual([
    "systemctl daemon-reload",
    "systemctl enable old",
    "hostname a",
    "systemctl --no-block try-reload-or-restart systemd-networkd.service",
    "systemctl --no-block restart fleetd",
    "systemctl --no-block restart old",
  ]);
});

it("finds the kernel settings of a file", () => {
  const text = "# a.b=1\nnet.ipv4.conf.eth0/7.rp_filter = 1\n-net/ipv4/ip_forward=1\n";
  expect(sysctlPaths(text)).toEqual(["net/ipv4/conf/eth0.7/rp_filter", "net/ipv4/ip_forward"]);
});
