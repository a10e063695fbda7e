// Stores the saved releases that core/saved.ts describes, and deletes the ones that are no longer needed.
import type { Condition, Write } from "@keelson/coordination";
import { runDuties } from "@keelson/fleet/internal";
import type { Parts, Term } from "@keelson/service-records";
import { readRevision } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import type { SavedService } from "@keelson/service-records/schemas";
import { listMembers } from "../core/history.ts";
import { listOpenRestores } from "./core/holds.ts";
import { listCurrentDrafts, listUnusedReleases, type ReleaseDraft, type ServiceDraft } from "./core/saved.ts";

type Context = Pick<Parts, "view" | "registry">;

/** A service's file can be large, and etcd bounds both the size of a transaction and its number of writes. */
const [PUTS_MAX, DELETIONS_MAX] = [10, 100];

const DEPLOYING_MAX = 20;

/** Each service that completes its rollout changes the release. With hundreds of them, it is not worth saving each step. */
const isChurning = (view: ServiceView, project: string): boolean =>
  listMembers(view, project).filter(({ phase }) => phase === "deploying").length > DEPLOYING_MAX &&
  !listOpenRestores(view).some((restore) => restore.project === project);

/** Returns the files of all saved releases, or of all but one. */
const listFiles = (view: ServiceView, except?: string): Set<string> =>
  new Set(
    [...view.all("saved")].flatMap(([name, { services }]) =>
      name === except ? [] : Object.values(services).map(({ file }) => file),
    ),
  );

/** A commit waits until the view has seen it, and the view does not watch the data prefix. So each one also touches a record. */
const commit = (view: ServiceView, term: Term, condition: Condition, writes: readonly Write[]): Promise<boolean> =>
  term.commit([condition], [...writes, view.putSingle("volume-serial", {})]);

/** Adds to the draft of a service what only its revision has. */
export async function completeDraft(
  { view, registry }: Context,
  { revision, ...draft }: ServiceDraft,
): Promise<SavedService> {
  const { options, container } = await readRevision(registry.store, view, draft.name, revision);
  return { ...draft, options, container };
}

/** Writes the files first, so that a record never lacks one. */
async function save(context: Context, term: Term, { name, release, services }: ReleaseDraft): Promise<void> {
  const { view } = context;
  const stored = listFiles(view);
  const missing = [...services].filter(([file]) => !stored.has(file));
  // The number of a revision means another file if its service is destroyed and deployed again.
  const condition = view.unchanged("cluster", "serial");
  let writes: Write[] = [];
  for (const [file, draft] of missing) {
    if (writes.length === PUTS_MAX) {
      if (!(await commit(view, term, condition, writes))) return;
      writes = [];
    }
    const value = JSON.stringify(await completeDraft(context, draft));
    writes.push({ type: "put", key: view.dataKey(`saved/${file}`), value });
  }
  await commit(view, term, condition, [...writes, view.put("saved", name, release)]);
}

/** Deletes the record first, for the same reason. */
async function remove({ view }: Context, term: Term, name: string): Promise<void> {
  const needed = listFiles(view, name);
  const writes = [
    view.put("saved", name, undefined),
    ...Object.values(view.get("saved", name)?.services ?? {}).flatMap(({ file }): Write[] =>
      needed.has(file) ? [] : [{ type: "delete", key: view.dataKey(`saved/${file}`) }],
    ),
  ];
  for (let i = 0; i < writes.length; i += DELETIONS_MAX)
    if (!(await commit(view, term, view.unchanged("cluster", "serial"), writes.slice(i, i + DELETIONS_MAX)))) return;
}

/** Makes sure that the present release of each project with backups is saved. */
export async function saveReleases(context: Context, term: Term): Promise<void> {
  const { view } = context;
  const current = listCurrentDrafts(view);
  await runDuties(
    current.filter(
      ({ name, release }) => !view.fleet.serviceEntries("saved").has(name) && !isChurning(view, release.project),
    ),
    (draft) => save(context, term, draft),
  );
  // A record of a later version may share its files with any other.
  if (view.all("saved").size < view.fleet.serviceEntries("saved").size) return;
  // The next release of a project shares most files with its last one.
  const [unused] = listUnusedReleases(view, current).filter(
    (name) => !isChurning(view, view.get("saved", name)?.project ?? ""),
  );
  if (unused !== undefined) await remove(context, term, unused);
}
