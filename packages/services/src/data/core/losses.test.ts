import { expect, it } from "vitest";
import { proposalOf } from "../../testing/sim-services.ts";
import { explainLoss, readLayout } from "./losses.ts";

const [NAMED, UNNAMED] = ["/var/lib/rkt/volumes/db", "/var/lib/rkt/volumes/.units/web@1/%2Fpg%2Fdata"];

it.each<[string, string, Record<string, string>, Record<string, string>, string[], string?]>([
  ["the same mount", NAMED, { "/pg/data": "db" }, { "/pg/data": "db" }, ["/pg/data"]],
  ["a further volume", NAMED, { "/pg": "db" }, { "/pg": "db", "/dumps": "dumps" }, []],
  ["a program that has moved its directory", NAMED, { "/old": "db" }, { "/new": "db" }, ["/new"]],
  ["a renamed volume", NAMED, { "/pg": "db" }, { "/pg": "rows" }, [], "left behind"],
  ["a mount one level higher", NAMED, { "/pg/data": "db" }, { "/pg": "db" }, ["/pg"], "move from /pg/data to /pg"],
  ["two swapped volumes", NAMED, { "/a": "db", "/b": "x" }, { "/a": "x", "/b": "db" }, [], "move from /a to /b"],
  ["a new volume inside it", NAMED, { "/pg": "db" }, { "/pg": "db", "/pg/data": "x" }, [], "partly hidden"],
  ["an unnamed volume inside a named one", UNNAMED, { "/pg": "db" }, { "/pg": "db" }, ["/pg/data"]],
  ["a new volume inside an unnamed one", UNNAMED, {}, { "/pg/data/base": "x" }, ["/pg/data"], "partly hidden"],
  ["an unnamed volume that gets a name", UNNAMED, {}, { "/pg/data": "db" }, ["/pg/data"], "hidden by"],
  ["an image that declares another path", UNNAMED, {}, {}, ["/pg"], "no volume at /pg/data"],
])("recognizes %s", (_, path, before, after, declared, reason = "nothing is lost") => {
  const layout = readLayout(proposalOf({ version: 1, declared: [], mounts: before }), "web@1.service");
  expect(
    explainLoss({ unit: "web@1.service", path }, layout, proposalOf({ version: 2, declared, mounts: after })) ??
      "nothing is lost",
  ).toContain(reason);
});

it("recognizes an image that keeps its data elsewhere in the same volume", () => {
  const revise = (declared: string) => proposalOf({ version: 1, declared: [declared], mounts: { "/pg": "db" } });
  const layout = readLayout(revise("/pg"), "web@1.service");
  expect(explainLoss({ unit: "web@1.service", path: NAMED }, layout, revise("/pg/data"))).toContain(
    "in /pg/data instead of /pg",
  );
});

it.each([
  ["stays", "/pg", "/pg/data", "nothing is lost"],
  ["moves together with the volume", "/new", "/new/data", "nothing is lost"],
  ["is not known", "/pg", undefined, "nothing is lost"],
  ["changes", "/pg", "/pg/18", "it is in /pg/data, but PGDATA is now /pg/18"],
  ["stays behind", "/new", "/pg/data", "it is in /new/data, but PGDATA is now /pg/data"],
])("recognizes a PGDATA that %s", (_, target, dataDirectory, reason) => {
  const mount = (path: string) => proposalOf({ version: 1, declared: [], mounts: { [path]: "db" } });
  const layout = readLayout({ ...mount("/pg"), dataDirectory: "/pg/data" }, "web@1.service");
  const loss = explainLoss({ unit: "web@1.service", path: NAMED }, layout, { ...mount(target), dataDirectory });
  expect(loss ?? "nothing is lost").toContain(reason);
});

it("recognizes an image that declares a new volume inside a directory of the host", () => {
  const unit = "web@1.service";
  const bind = (version: number, declared: string[]) => {
    const proposal = proposalOf({ version, image: `db:${version}`, declared, mounts: { "/data": "db" } });
    const options = proposal.options.map((one) => ({ ...one, value: one.value.replace(NAMED, "/srv/db") }));
    return { ...proposal, options };
  };
  const explain = (declared: string[]) =>
    explainLoss({ unit, path: "/srv/db" }, readLayout(bind(1, declared), unit), bind(2, ["/data/db"]));
  expect(explain([])).toBe("would be partly hidden by an empty volume at /data/db");
  expect(explain(["/data/db"])).toBeUndefined();
});

it.each([
  ["another mount point", { mounts: { "/date": "db" } }, "would move from /data to /date"],
  ["a tmpfs inside it", { mounts: { "/data": "db", "/data/rows": "tmp" } }, "an empty volume at /data/rows"],
])("recognizes %s under the same image", (_, change, reason) => {
  const unit = "web@1.service";
  const service = { version: 1, image: "app:1", declared: [], mounts: { "/data": "db" } };
  const after = proposalOf({ ...service, ...change });
  const toTmpfs = (value: string) => value.replace("kind=host,source=/var/lib/rkt/volumes/tmp", "kind=tmpfs");
  const options = after.options.map((one) => ({ ...one, value: toTmpfs(one.value) }));
  const layout = readLayout(proposalOf(service), unit);
  expect(explainLoss({ unit, path: NAMED }, layout, { ...after, options })).toContain(reason);
});
