import { expect, it } from "vitest";
import { mayAccess } from "./access.ts";
import type { Task } from "./tasks.ts";

const none = { volumes: [], users: [] };
const restored = { id: "v", path: "/v", repository: "v", snapshot: "0", files: 0, sizeBytes: 0 };
const CALLERS = ["a", "b", "c", undefined];

it.each<[Task, string[]]>([
  [{ type: "send", ...none, targetId: "b" }, ["rsync from a to b"]],
  [{ type: "finish-send", ...none, targetId: "b" }, ["rsync from a to b"]],
  [{ type: "backup", ...none, serverId: "c" }, ["restic from a to c"]],
  [{ type: "restore", volumes: [{ ...restored, source: { serverId: "b" } }] }, ["restic from a to b"]],
  [{ type: "restore", volumes: [{ ...restored, source: { location: "b" } }] }, []],
  [{ type: "export", ...none }, CALLERS.map((caller) => `archive from ${caller} to a`)],
  [{ type: "exec", ...none }, CALLERS.map((caller) => `session from ${caller} to a`)],
  [{ type: "browse", ...restored, source: { serverId: "a" } }, CALLERS.map((caller) => `session from ${caller} to a`)],
  [{ type: "browse-copy", volume: restored, copy: "1" }, CALLERS.map((caller) => `session from ${caller} to a`)],
  [{ type: "clone-copy", ...none, copy: "1" }, []],
  [{ type: "install", ...none }, []],
])("lets the task %j of machine a make only the requests %j", (task, expected) => {
  const assignment = { id: "1", operation: "1", machineId: "a", task };
  const allowed = ["rsync", "restic", "archive", "session", ""].flatMap((protocol) =>
    CALLERS.flatMap((caller) =>
      ["a", "b", "c"].flatMap((self) =>
        mayAccess(assignment, protocol, caller, self) ? `${protocol} from ${caller} to ${self}` : [],
      ),
    ),
  );
  expect(allowed).toEqual(expected);
});
