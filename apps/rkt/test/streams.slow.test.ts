import { join } from "node:path";
import { makeBoxLayout, PodMachine, problem } from "@keelson/pods/testing";
import { eventually } from "@keelson/testkit";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { addWebServers } from "./web-servers.ts";

const IMAGE = "localhost/box:1";

// rkt, crun and systemd are real. The shell's loops are slower than the programs at the other end of the pipe. The journal takes 10,000 lines.
describe.skipIf(problem !== undefined)("the standard streams of containers", () => {
  let machine: PodMachine;
  beforeAll(async () => {
    machine = await PodMachine.boot({});
    await machine.install("rkt");
    await makeBoxLayout(machine.directory, join(machine.directory, "rkt/layout"));
    await machine.sh(`rkt fetch --name=${IMAGE} /var/lib/rkt/layout
      rkt run --detach --pod-name=app --net=none ${IMAGE} -- sh -c 'seq 9000; exec sleep 1000'
      until rkt logs app | grep -q 9000; do sleep 0.05; done`);
  });
  afterAll(async () => {
    await machine?.[Symbol.asyncDispose]();
  });

  const COUNT = "{ n=0; while read -r line; do case $line in [0-9]*) n=$((n + 1)) ;; esac; done; echo $n; }";
  const WRITE = "{ n=0; while [ $n -lt 9000 ]; do echo $((n += 1)); done; }";
  it.each([
    ["rkt exec to a slow reader", `rkt exec app seq 9000 | ${COUNT}`],
    ["rkt run to a slow reader", `rkt run --net=none ${IMAGE} -- seq 9000 | ${COUNT}`],
    ["rkt logs to a slow reader", `rkt logs --output=cat app | ${COUNT}`],
    ["a slow writer to rkt exec", `${WRITE} | rkt exec app wc -l`],
    ["a slow writer to rkt run", `${WRITE} | rkt run --net=none ${IMAGE} -- wc -l`],
    ["another program at the same pipe", `{ rkt exec app true; seq 9000; } | ${COUNT}`],
    ["a program in the container that leaves O_NONBLOCK", `{ rkt exec app dd oflag=nonblock; seq 9000; } | ${COUNT}`],
  ])("passes all bytes of %s", async (_title, script) => {
    expect(await machine.sh(script)).toBe("9000");
  });

  it("passes all bytes when the caller's pipe has O_NONBLOCK", async () => {
    const script = `{ dd oflag=nonblock status=none </dev/null; rkt exec app seq 9000; } | ${COUNT}`;
    expect(await machine.sh(script)).toBe("9000");
  });

  /** Runs a command on a terminal of 77 x 33 characters. `typing` prints the keys, and can wait for output with `shown`. */
  const onTerminal = (command: string, typing = ":") =>
    `shown() { until grep -q "$1" /run/screen; do sleep 0.05; done; }; : >/run/screen
    { ${typing}; shown '^status'; } | script -qfc 'tty >/run/tty; stty rows 33 cols 77; ${command}; echo status $?' /dev/null >/run/screen
    cat /run/screen`;

  describe.each(["exec app", `run --net=none --interactive ${IMAGE} --`])("rkt %s on a terminal", (start) => {
    it("shows all output of a program that ends at once, and returns its status", async () => {
      const once = `rkt ${start} sh -c "seq 9000; ls /none"`;
      const screen = await machine.sh(onTerminal(`for i in 1 2 3 4; do ${once}; done`));
      const lines = Array.from({ length: 9000 }, (_, i) => `${i + 1}\r\n`).join("");
      const end = "ls: /none: No such file or directory\r\n";
      expect(screen.replaceAll(lines, "lines ")).toBe(`${`lines ${end}`.repeat(4)}status 1`);
    });

    it("passes keys and sizes on, and restores the terminal", async () => {
      const typing = `shown '#'; echo 'stty size; echo $((6 * 7)); sleep 1000'; shown '^42'; printf '\\003'; shown '\\^C'
        stty -F $(cat /run/tty) rows 50 cols 120; echo 'until stty size | grep "^50.120"; do sleep 0.05; done; exit 4'`;
      const command = `before=$(stty -g); rkt ${start} sh; echo code $?; test $before = $(stty -g)`;
      expect(await machine.sh(onTerminal(command, typing))).toMatch(/33 77\r\n.*50 120\r\ncode 4\r\nstatus 0$/s);
    });

    it("runs in the background, as under timeout(1), and passes its signal on", async () => {
      const program = 'sh -c "trap \\"exit 9\\" TERM; echo up; sleep 1000 & wait"';
      const command = `timeout --preserve-status 1000 rkt ${start} ${program}`;
      expect(await machine.sh(onTerminal(command, "shown up; pkill -x timeout"))).toMatch(/^up\r+\nstatus 9$/);
    });

    it("ends a shell when the user's terminal is gone", async () => {
      const keys = `{ until grep -q '#' /run/screen; do sleep 0.05; done; pkill -KILL -x script; }`;
      await machine.sh(
        `: >/run/screen; ${keys} | script -qfc 'rkt ${start} sh -s forgotten' /dev/null >/run/screen || :`,
      );
      await expect.poll(() => machine.sh("ps -e -o args")).not.toMatch(/sh -s forgotten$/m);
    });

    it("says that a program is missing", async () => {
      expect(await machine.sh(onTerminal(`rkt ${start} none`))).toMatch(/`none` not found.*\r\nstatus 127$/s);
    });
  });

  it("keeps the caller's file when a program opens /dev/stdout again", async () => {
    const script =
      "echo before >/run/report; rkt exec app sh -c 'echo out >/dev/stdout; echo err >/dev/stderr' >>/run/report 2>&1; cat /run/report";
    expect(await machine.sh(script)).toBe("before\nout\nerr");
  });

  it("lets a program open them again when the caller's are sockets, as those of a Node program", async () => {
    const script = "cat /dev/stdin >/dev/stdout; exit 3";
    const code = `const { status, stdout } = require("child_process").spawnSync("rkt", ["exec", "app", "sh", "-c", "${script}"], { input: "text" });
      console.log(status, String(stdout))`;
    expect(await machine.sh(`${process.execPath} -e '${code}'`)).toBe("3 text");
  });

  it.each(["exec app", `run --net=none ${IMAGE} --`])(
    "rkt %s fails as podman does when a program cannot run",
    async (start) => {
      const script = `for program in /bin/none none /etc/passwd; do rkt ${start} $program 2>/dev/null; echo $?; done`;
      expect(await machine.sh(script)).toBe("127\n127\n126");
    },
  );

  it("writes all lines of a service to the journal, also when journald restarts and when the program ends at once", async () => {
    const script = `id=$(rkt run --detach --net=none ${IMAGE} --name=lines -- sh -c 'seq 4000; while [ ! -e /go ]; do sleep 0.05; done; seq 4000; exit 3')
      unit=rkt-$(echo $id | tr -d -)-lines.service
      systemctl restart systemd-journald; rkt exec $id touch /go; rkt status --wait $id | grep lines=; journalctl --sync
      journalctl -o cat _SYSTEMD_UNIT=$unit SYSLOG_IDENTIFIER=lines | grep -c '^[0-9]*$'; pgrep --cgroup /rkt.slice/$unit`;
    expect(await machine.sh(script)).toBe("app-lines=3\n8000");
  });

  it("returns when the program ends, and not those that it has left in the background", async () => {
    const script = `text=$(rkt exec app sh -c 'sleep 1000 & echo done'); echo $text; rkt exec app pkill -f 'sleep 1000'`;
    expect(await machine.sh(script)).toBe("done");
  });

  const log = async (unit: string) =>
    await machine.sh(`journalctl --sync; journalctl -o cat SYSLOG_IDENTIFIER=${unit} -u ${unit}`);

  it("gives each start of a unit a pipe and an unchanged root directory, and leaves nothing of either", async () => {
    const app = "ls /made 2>/dev/null; touch /made; echo run >/dev/stdout; [ ! -e /control/fail ]";
    const file = `[Container]\nImage=${IMAGE}\nNetwork=none\nVolume=/run/control:/control\nExec=sh -c "${app}"\n[Service]\nType=oneshot\nRemainAfterExit=no\n`;
    await machine.sh(`mkdir /run/control; cat >/run/again.container <<'END'\n${file}END
      rkt generate /run/again.container >/run/systemd/system/again.service; systemctl daemon-reload`);
    const start = "systemctl start again 2>/dev/null; find /var/lib/rkt/pods/named/again/ -name made | wc -l";
    expect(await machine.sh(start)).toBe("0");
    // The files of a failed run stay for the operator.
    expect(await machine.sh(`touch /run/control/fail; ${start}; rm /run/control/fail`)).toBe("1");
    expect(await machine.sh(start)).toBe("0");
    expect(await log("again")).toBe("run\nrun\nrun");
    const pipes = "ls /run/rkt/streams | grep -c again";
    expect(await machine.sh(`${pipes}; rkt rm again >/dev/null; ${pipes}; :`)).toBe("1\n0");
  });

  it("lets nginx and Apache httpd log to /dev/stdout and /proc/self/fd/1 in services, also without root", async (context) => {
    const missing = await addWebServers(machine.directory, join(machine.directory, "rkt/layout"));
    if (missing !== undefined) {
      process.stderr.write(`skipping the web servers: ${missing}\n`);
      context.skip();
    }
    await machine.sh("rkt fetch --name=localhost/web:1 oci:/var/lib/rkt/layout");
    const servers = [
      ["nginx", "/usr/sbin/nginx -g 'daemon off;'", 8080, ""],
      ["nginx-user", "/usr/sbin/nginx -g 'daemon off;'", 8080, "User=33:33\n"],
      ["httpd", "/usr/sbin/apache2 -f /etc/httpd.conf -D FOREGROUND", 8081, "StopSignal=SIGWINCH\n"],
    ] as const;
    for (const [name, command, port, more] of servers) {
      const file = `[Container]\nImage=localhost/web:1\nNetwork=none\n${more}Exec=${command}\n`;
      await machine.sh(`cat >/run/${name}.container <<'END'\n${file}END
        rkt generate /run/${name}.container >/run/systemd/system/${name}.service; systemctl daemon-reload; systemctl start ${name}`);
      await eventually(
        async () =>
          (await machine.sh(`rkt exec ${name} wget -qO- http://127.0.0.1:${port}/page`)) !== "" ||
          (await log(name)).includes("GET /page"),
      );
      expect(await machine.sh(`systemctl stop ${name}; systemctl show -P Result ${name}`)).toBe("success");
      expect(await log(name)).toMatch(/GET \/page HTTP/);
      expect(await log(name)).toMatch(name === "httpd" ? /caught SIGWINCH/ : /exit/);
    }
  });
});
