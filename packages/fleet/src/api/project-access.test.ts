import { expect, it } from "vitest";
import { Keys } from "../registry/keys.ts";
import { RegistryView } from "../registry/view.ts";
import { authorizeProject, limitJournal } from "./project-access.ts";
import { ROUTES } from "./routes.ts";

const keys = new Keys();
const view = new RegistryView(keys);

function put(path: string, record: object | undefined): void {
  const key = `${keys.prefix}services/${path}`;
  view.apply(key, record && { key, value: JSON.stringify(record), createRevision: 1, modRevision: 1, lease: 0n });
}

for (const project of ["shop", "blog"])
  put(`service/${project}-web`, {
    wanted: { runtime: { project } },
    history: [{ createdMs: 500 }, { createdMs: 600 }],
  });

function isAllowed(call: string, name: string, query = ""): boolean {
  const [method = "", path = ""] = call.split(" ");
  try {
    authorizeProject(view, { method, query: new URLSearchParams(query), project: "shop" }, path, name);
    return true;
  } catch {
    return false;
  }
}

/** Tries a call on a service, a replica and the project itself, for both projects. */
function classify(call: string): string {
  const mayUse = (project: string) =>
    [project, `${project}-web`, `${project}-web@1.service`].some((name) => isAllowed(call, name));
  if (mayUse("blog")) return "limited by its handler";
  return mayUse("shop") ? "only for the project" : "refused";
}

it("lists what the credential of a project may do with every call of the API", () => {
  const calls = ROUTES.flatMap(({ path, methods }) => Object.keys(methods).map((method) => `${method} ${path}`));
  expect(Object.groupBy(calls.sort(), classify)).toMatchInlineSnapshot(`
    {
      "limited by its handler": [
        "DELETE /images",
        "DELETE /secrets/:name",
        "GET /conditions",
        "GET /features",
        "GET /history",
        "GET /images",
        "GET /journal",
        "GET /machines",
        "GET /secrets",
        "GET /services",
        "GET /state",
        "GET /stats",
        "GET /units",
        "POST /images",
        "POST /images/blob",
        "POST /images/plan",
        "POST /services",
        "POST /services/:name/commands",
        "PUT /secrets/:name",
      ],
      "only for the project": [
        "DELETE /services/:name",
        "GET /projects/:name/origin",
        "GET /projects/:name/releases",
        "GET /services/:name",
        "GET /services/:name/failure-log",
        "GET /services/:name/local-run",
        "GET /units/:name",
        "GET /units/:name/journal",
        "GET /units/:name/status",
        "GET /units/:name/why",
        "POST /projects/:name/restart",
        "POST /projects/:name/rollback",
        "POST /projects/:name/start",
        "POST /projects/:name/stop",
        "POST /services/:name/restart",
        "POST /services/:name/rollback",
        "POST /services/:name/runs",
        "POST /units/:name/attach",
        "PUT /services/:name/maintenance",
        "PUT /services/:name/scale",
      ],
      "refused": [
        "DELETE /machines/:name/cordon",
        "DELETE /operations/:name",
        "DELETE /receivers/:name",
        "DELETE /units/:name",
        "GET /backups",
        "GET /backups/status",
        "GET /discovery",
        "GET /events",
        "GET /ingress",
        "GET /local-path",
        "GET /machines/:name/cordon",
        "GET /network",
        "GET /operations",
        "GET /operations/:name",
        "GET /prometheus",
        "GET /prometheus/machines",
        "GET /receivers",
        "GET /state/:name",
        "GET /traffic",
        "GET /units/:name/volumes",
        "GET /volumes",
        "PATCH /machines",
        "POST /backups/browse",
        "POST /backups/exec",
        "POST /backups/key",
        "POST /backups/plan",
        "POST /backups/recover",
        "POST /backups/remove",
        "POST /backups/restore",
        "POST /backups/resume",
        "POST /backups/run",
        "POST /backups/test",
        "POST /cluster-key/export",
        "POST /cluster-key/rotate",
        "POST /images/restore",
        "POST /notifications/ledgers",
        "POST /notifications/resume",
        "POST /receivers/:name/test",
        "POST /units/:name/exec",
        "POST /units/:name/files",
        "POST /units/:name/tunnel",
        "POST /volumes/export",
        "POST /volumes/import",
        "POST /volumes/move",
        "POST /volumes/remove",
        "POST /volumes/undo",
        "PUT /backups/settings",
        "PUT /cluster-key",
        "PUT /ingress",
        "PUT /machines/:name/cordon",
        "PUT /network",
        "PUT /projects/:name/origin",
        "PUT /receivers/:name",
        "PUT /units/:name",
        "PUT /units/:name/place",
      ],
    }
  `);
});

it("refuses a call that is added later, and the journal of other units", () => {
  expect(classify("GET /later")).toBe("refused");
  const units = ["shop-web@*.service", "blog-web@*.service", "etcd.service", "shop-web@1.service&unit=etcd.service"];
  expect(units.map((unit) => isAllowed("GET /journal", "", `unit=${unit}`))).toEqual([true, false, false, false]);
});

it.for([
  ["the time since which the project has had the name", { project: "shop", sinceMs: 100 }, "sinceMs=5", "100"],
  ["a later time that the caller asks for", { project: "shop", sinceMs: 100 }, "sinceMs=200", "200"],
  ["the oldest revision while the name has no record", undefined, "", "500"],
  ["the oldest revision while the record is of the name's last project", { project: "blog", sinceMs: 100 }, "", "500"],
] as const)("starts the journal of a credential at %s", ([, owner, given, expected]) => {
  put("owner/shop-web", owner);
  const [query, ofAdmin] = [new URLSearchParams(given), new URLSearchParams(given)];
  limitJournal(view, { project: "shop", query }, ["shop-web@*.service"]);
  limitJournal(view, { project: undefined, query: ofAdmin }, ["shop-web@*.service"]);
  expect([query.get("sinceMs"), ofAdmin.toString()]).toEqual([expected, given]);
});

it.each(["/history", "/stats"])("replaces the project that a credential asks for in GET %s", (path) => {
  const query = new URLSearchParams("project=blog&machineID=m2&project=shop");
  authorizeProject(view, { method: "GET", query, project: "shop" }, path, "");
  expect(query.toString()).toBe("project=shop&machineID=m2");
});
