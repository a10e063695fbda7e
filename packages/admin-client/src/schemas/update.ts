// What updated answers, and the admin API passes on. Unknown fields are kept for `osctl update status -o json`.
import * as z from "zod";
import { list } from "./common.ts";

/** Accepts further fields without adding them to the type. */
function open<Shape extends z.ZodRawShape>(shape: Shape): z.ZodType<z.output<z.ZodObject<Shape>>> {
  return z.looseObject(shape) as z.ZodObject<Shape>;
}

const target = { version: z.string(), commit: z.string() };

/** An entry of the history of updates. */
export const UpdateEvent = open({
  at: z.number(),
  what: z.enum(["updated", "rolled-back", "abandoned", "reverted"]),
  from: open(target),
  to: open(target),
  seconds: z.number(),
  reason: z.string().optional(),
  text: z.string(),
});

const Check = open({
  name: z.string(),
  outcome: z.string(),
  required: z.boolean(),
  tookMs: z.number(),
  detail: z.string(),
});

/** `StatusView` of `@keelson/update`, which documents the fields. */
export const UpdateStatus = open({
  agent: open({ version: z.string(), strategy: z.string(), enabled: z.boolean() }),
  server: open({ url: z.string(), stream: z.string(), group: z.string() }),
  booted: open({ ...target, deployment: z.string(), onTrial: z.boolean() }),
  previous: open(target).nullable(),
  state: z.enum([
    "starting",
    "idle",
    "checking",
    "available",
    "pulling",
    "staged",
    "waiting-for-lock",
    "waiting-for-window",
    "finalizing",
    "rebooting",
    "verifying",
    "good",
    "rolled-back",
    "abandoned",
  ]),
  note: z.string().nullable(),
  target: open(target).nullable(),
  progress: open({ objectsDone: z.number(), objectsTotal: z.number(), bytesReceived: z.number() }).nullable(),
  held: z.string().nullable(),
  lastCheck: open({ at: z.number().nullable(), failures: z.number(), error: z.string().nullable() }),
  last: UpdateEvent.nullable(),
  denied: list(
    open({
      ...target,
      reason: z.string(),
      machine: z.string(),
      at: z.number(),
      scope: z.enum(["machine", "cluster"]).optional(),
    }),
  ),
  release: open({
    publishedAt: z.number().optional(),
    expires: z.number().optional(),
    openCves: list(z.string()).optional(),
    problem: z.string().optional(),
  }).optional(),
  health: open({ green: z.boolean(), checks: list(Check) }).nullable(),
});

/** `CveState` of `@keelson/update`. */
export const CveState = z.object({ state: z.enum(["open", "fixed", "unknown"]), version: z.string().optional() });
