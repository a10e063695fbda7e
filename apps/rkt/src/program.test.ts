import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { COMMANDS } from "./commands.ts";
import type { Io } from "./io.ts";
import { runProgram } from "./program.ts";

async function rkt(argv: readonly string[], isRoot = true): Promise<{ exitCode: number; out: string; err: string }> {
  const [out, err]: [string[], string[]] = [[], []];
  const io: Io = {
    out: (text) => void out.push(text),
    err: (line) => void err.push(`${line}\n`),
    isWatched: false,
    isTerminal: false,
    environment: {},
    nowMs: () => 0,
    signal: new AbortController().signal,
    become: () => Promise.reject(new Error("nothing is to be run here")),
    onTerminal: () => Promise.reject(new Error("nothing is to be run here")),
  };
  const exitCode = await runProgram(argv, io, isRoot);
  return { exitCode, out: out.join(""), err: err.join("") };
}

describe("rkt", () => {
  it("prints its version, and the help of every command with flags and an example", async () => {
    expect((await rkt(["version"])).out).toMatch(/^rkt Version: \d+\.\d+\.\d+ \(Keelson\)\n/);
    const { out, exitCode } = await rkt(["help"]);
    expect(exitCode).toBe(0);
    for (const name of Object.keys(COMMANDS)) {
      expect(out).toContain(`  ${name} `);
      for (const argv of [
        ["help", ...name.split(" ")],
        [...name.split(" "), "--help"],
      ]) {
        const one = await rkt(argv);
        expect(one.exitCode).toBe(0);
        expect(one.out).toContain(`Usage: rkt ${name}`);
        expect(one.out).toContain("Example");
      }
    }
    expect(await rkt([])).toMatchObject({ exitCode: 2 });
    for (const argv of [
      ["image", "--help"],
      ["help", "image"],
    ]) {
      const image = await rkt(argv);
      expect(image).toMatchObject({ exitCode: 0, err: "" });
      expect(image.out.match(/^ {2}\w+/gm)).toEqual(["  list", "  rm", "  gc"]);
    }
    expect(await rkt(["run", "--net=host", "web", "--help"])).toEqual(await rkt(["help", "run"]));
  });

  it("is for root, but for what touches nothing", async () => {
    for (const name of Object.keys(COMMANDS).filter((each) => each !== "generate")) {
      expect(await rkt([...name.split(" "), "x"], false)).toMatchObject({
        exitCode: 254,
        err: `rkt: rkt ${name} has to be run as root\n`,
      });
    }
  });

  it.each([
    [["frobnicate"], 'unknown command "frobnicate"'],
    [["ps"], 'unknown command "ps" (see: rkt list)'],
    [["image"], 'unknown command "image" (Did you mean image list'],
    [["image", "frobnicate"], "unknown command"],
    [["list", "--frobnicate"], "there is no flag --frobnicate"],
    [["status"], "give one pod"],
    [["status", "a", "b"], "give one pod"],
    [["status", "--wait"], "give one pod"],
    [["status", "--wait", "10s", "a"], "give one pod"],
    [["status", "--wait=soon", "a"], "--wait:"],
    [["stop"], "give the pods to stop"],
    [["rm"], "give the pods to rm"],
    [["gc", "now"], "gc takes no words"],
    [["gc", "--grace-period=-1s"], "--grace-period"],
    [["logs", "--lines=-5", "x"], "--lines"],
    [["logs", "--output=$(id)", "x"], "--output"],
    [["exec"], "give the pod to enter"],
    [["exec", "x"], "give the command to run"],
    [["run"], "no image is given"],
    [["run", "--memory=1Gi", "x"], "--memory belongs to an app"],
    [["run", "x", "--memory=lots"], "--memory:"],
    [["run", "--no-overlay=true", "x"], "there is no flag --no-overlay here: layers are"],
    [["run", "--stage1-name=coreos.com/rkt/stage1-fly", "x"], "systemd and crun run pods"],
    [["prepare", "x", "--user-label=a=b"], "use --annotation"],
    [["run", "-p", "80:80", "x"], "there is no flag -p here: use --port="],
    [["run", "-it", "x"], "there is no flag -it here: use --interactive"],
    [["exec", "-itx", "x", "ls"], "there is no flag -itx here"],
    [["run", "--interactive", "x", "y"], "one app in the foreground"],
    [["prepare", "--net=a/b", "x"], "--net:"],
    [["run-prepared"], "give the uuid"],
    [["generate"], "give one file"],
    [["generate", "/etc/passwd"], "ends in .container"],
    [["generate", "/nonexistent.container"], "is not a file"],
    [["generate", "--output=/dev/null/units"], "ENOTDIR: not a directory, mkdir '/dev/null/units'"],
    [["fetch"], "give the images"],
    [["fetch", "--pull-policy=maybe"], "is none of never, new, update"],
    [["fetch", "--insecure-options=tls,htpp"], '"htpp" is none of'],
    [["run", "--trust-keys-from-https", "x"], "signatures of images are not checked yet"],
    [["image", "rm"], "give the images"],
    [["secret", "ls", "--filter=names"], "is neither name=TEXT nor id=TEXT"],
    [["--frobnicate", "list"], "unknown flag --frobnicate"],
  ])("answers %j with one line and 254", async (argv, message) => {
    const { exitCode, err, out } = await rkt(argv);
    expect(err).toContain(message);
    expect(err.split("\n")).toHaveLength(2);
    expect({ exitCode, out }).toEqual({ exitCode: 254, out: "" });
  });

  it("refuses any value of any flag that it does not understand, with 254", async () => {
    // Commands that end before anything is touched, whatever their flags: no pod or image is named.
    const names = Object.entries(COMMANDS).filter(([name]) =>
      ["status", "stop", "rm", "exec", "fetch", "image rm", "logs", "run-prepared"].includes(name),
    );
    const word = fc.oneof(
      fc.string(),
      fc.constantFrom("--", "-", "--=", "--force=maybe", "--app", "-f=", "--__proto__", "--constructor=1"),
    );
    await fc.assert(
      fc.asyncProperty(fc.constantFrom(...names), fc.array(word, { maxLength: 3 }), async ([name, spec], words) => {
        const flags = Object.keys(spec.flags).map((flag) => `--${flag}=\0`);
        fc.pre(
          words.every(
            (each) => each.startsWith("-") && each !== "-" && each !== "--" && !each.includes("help") && each !== "-h",
          ),
        );
        const { exitCode } = await rkt([...name.split(" "), ...words, ...flags]);
        expect([1, 254]).toContain(exitCode);
      }),
      { numRuns: 200 },
    );
  });
});
