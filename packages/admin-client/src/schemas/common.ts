import { ROLES } from "@keelson/trust";
import * as z from "zod";

/** A string that can be an argument of a program. */
export const Text = z.string().regex(/^[^\0]*$/, "has a NUL character");
export const Flag = z.boolean().default(false);
export const Empty = z.object({});
export const Role = z.enum(ROLES);
export const Address = z.object({ host: z.string(), port: z.int() });
export const TlsPhase = z.enum(["adopting", "optional", "trial", "required"]);

/** Returns the schema of a read-only array. */
export function list<Item extends z.ZodType>(item: Item) {
  return z.array(item).readonly();
}
