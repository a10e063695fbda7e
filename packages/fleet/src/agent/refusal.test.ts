import { SystemClock } from "@keelson/log/system";
import { SimClock } from "@keelson/testkit";
import { type UnitManager, UnitManagerError, UnitManagerUnavailableError, type UnitStatus } from "@keelson/unit";
import { describe, expect, it } from "vitest";
import { FakeUnitManager } from "../testing/fake-unit-manager.ts";
import { explainError, explainResult, isRefusal } from "./refusal.ts";

const NAME = "web.service";
const ERROR = new UnitManagerError("systemd refused StartUnit: Unit web.service has a bad unit file setting.");

/** A unit manager that reports one status and one journal. */
function managerWith(status: Partial<UnitStatus>, lines: readonly string[] = []): UnitManager {
  return Object.assign(new FakeUnitManager(new SimClock()), {
    status: () =>
      Promise.resolve({ name: NAME, loadState: "loaded", activeState: "inactive", subState: "dead", ...status }),
    async *journal() {
      yield* lines;
    },
  });
}

describe("reason for a unit with bad settings", () => {
  it("consists of the manager's own warnings if it has any", async () => {
    const manager = managerWith({ loadState: "bad-setting", warnings: ["no ExecStart=", "ExecStrat= has no effect"] });
    expect(await explainError(manager, NAME, ERROR)).toBe("no ExecStart=; ExecStrat= has no effect");
  });

  it("consists of the last distinct messages of systemd in the journal, which repeat with each attempt", async () => {
    const line = (ident: string, text: string) => `Dec 21 10:00:00 m1 ${ident}: ${text}`;
    const attempt = [
      line(
        "systemd[1]",
        "/run/fleet/units/web.service:2: Unknown key name 'ExecStrat' in section 'Service', ignoring.",
      ),
      line("systemd[1]", "web.service: Service has no ExecStart=, ExecStop=, or SuccessAction=. Refusing."),
    ];
    const manager = managerWith({ loadState: "bad-setting" }, [line("web[7]", "hello"), ...attempt, ...attempt]);
    expect(await explainError(manager, NAME, ERROR)).toBe(
      "/run/fleet/units/web.service:2: Unknown key name 'ExecStrat' in section 'Service', ignoring.; " +
        "web.service: Service has no ExecStart=, ExecStop=, or SuccessAction=. Refusing.",
    );
  });

  it("has the messages of a user's systemd as well", async () => {
    const line = "Dec 21 10:00:00 m1 systemd[987]: web.service: Service has no ExecStart=. Refusing.";
    const manager = managerWith({ loadState: "bad-setting" }, [line]);
    expect(await explainError(manager, NAME, ERROR)).toBe("web.service: Service has no ExecStart=. Refusing.");
  });

  it("is the error itself if the journal has no message", async () => {
    expect(await explainError(managerWith({ loadState: "bad-setting" }), NAME, ERROR)).toBe(ERROR.message);
  });
});

it("an unreachable unit manager is no refusal", () => {
  expect([ERROR, new UnitManagerUnavailableError("gone")].map(isRefusal)).toEqual([true, false]);
});

it("names only the requirements that did not start", async () => {
  const manager = new FakeUnitManager(new SystemClock());
  await manager.load(["cache@1.service", NAME].map((name) => ({ name, content: "[Service]\nExecStart=run\n" })));
  await manager.start("cache@1.service");
  const unit = { name: "web@1.service", raw: "[Unit]\nRequires=cache@%i.service db@%i.service\n" };
  expect(await explainResult(manager, unit, "dependency")).toEqual({
    problem: "a unit that it requires did not start: db@1.service",
  });
});

it("blames a file system if all the units that it names have started", async () => {
  const unit = { name: NAME, raw: "[Unit]\nRequiresMountsFor=/mnt/data\n" };
  expect(await explainResult(managerWith({}), unit, "dependency")).toEqual({
    problem: expect.stringContaining("is not mounted"),
    needsRetry: true,
  });
});

it.each([
  ["failed", "inactive", "the start job ended with the result failed"],
  ["dependency", "inactive", "a unit that it requires did not start: db.service cache.service"],
  ["failed", "failed", undefined],
  ["skipped", "inactive", undefined],
  ["done", "inactive", undefined],
] as const)("a start job with the result %s that leaves the unit %s", async (result, activeState, want) => {
  const raw = "[Unit]\nRequires=db.service\nBindsTo=cache.service\n";
  const obstacle = await explainResult(managerWith({ activeState }), { name: NAME, raw }, result);
  expect(obstacle?.problem).toBe(want);
});
