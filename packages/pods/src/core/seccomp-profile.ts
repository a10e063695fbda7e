import * as z from "zod";
import { RequestError } from "../errors.ts";

const action = z.string().regex(/^SCMP_ACT_[A-Z_]+$/);
const argument = z.object({
  index: z.int().min(0).max(5),
  value: z.int().min(0),
  valueTwo: z.int().min(0).optional(),
  op: z.string().regex(/^SCMP_CMP_[A-Z_]+$/),
});
const conditions = z.object({ caps: z.array(z.string()).nullish(), arches: z.array(z.string()).nullish() });
const profile = z.object({
  defaultAction: action,
  defaultErrnoRet: z.int().optional(),
  defaultErrno: z.string().optional(),
  architectures: z.array(z.string()).nullish(),
  archMap: z.array(z.object({ architecture: z.string(), subArchitectures: z.array(z.string()).nullish() })).nullish(),
  syscalls: z
    .array(
      z.object({
        name: z.string().optional(),
        names: z.array(z.string()).nullish(),
        action,
        errnoRet: z.int().optional(),
        errno: z.string().optional(),
        args: z.array(argument).nullish(),
        includes: conditions.nullish(),
        excludes: conditions.nullish(),
      }),
    )
    .nullish(),
});

/** Schema of a filter in config.json. Source: runtime-spec config-linux.md, "Seccomp". */
export const seccompProfile = z.strictObject({
  defaultAction: action,
  defaultErrnoRet: z.int().optional(),
  architectures: z.array(z.string()),
  syscalls: z.array(
    z.strictObject({
      names: z.array(z.string()).min(1),
      action,
      errnoRet: z.int().optional(),
      args: z.array(argument).optional(),
    }),
  ),
});

/** A filter of system calls from a file. */
export type SeccompProfile = z.infer<typeof seccompProfile>;

/** Maximum length of a profile, in characters. */
export const PROFILE_LENGTH_MAX = 1024 * 1024;

/** Architectures in seccomp's names. */
const NATIVE: Readonly<Record<string, string>> = { amd64: "SCMP_ARCH_X86_64", arm64: "SCMP_ARCH_AARCH64" };

/**
 * Converts a profile in the format of Docker and podman to the filter of a container. Rules for capabilities that the container lacks and for
 * other architectures are left out.
 *
 * @throws RequestError with the invalid field
 */
export function convertProfile(
  text: string,
  path: string,
  container: { readonly capabilities: readonly string[]; readonly architecture: string },
): SeccompProfile {
  const { capabilities, architecture } = container;
  const { archMap, architectures, syscalls, defaultAction, ...defaults } = parseProfile(text, path);
  const defaultErrnoRet = errnoOf(defaults.defaultErrno) ?? defaults.defaultErrnoRet;
  const native = NATIVE[architecture] ?? "";
  const mapped = archMap?.find((each) => each.architecture === native);
  const hasAny = (wanted: readonly string[] | null | undefined, held: readonly string[]) =>
    wanted?.some((each) => held.includes(each)) === true;
  const rules = (syscalls ?? []).filter(({ includes, excludes }) => {
    const needsOther = (includes?.arches?.length ?? 0) > 0 && !hasAny(includes?.arches, [architecture]);
    const lacks = includes?.caps?.some((each) => !capabilities.includes(each)) === true;
    return !needsOther && !lacks && !hasAny(excludes?.arches, [architecture]) && !hasAny(excludes?.caps, capabilities);
  });
  return {
    defaultAction,
    defaultErrnoRet,
    architectures: mapped === undefined ? [...(architectures ?? [])] : [native, ...(mapped.subArchitectures ?? [])],
    syscalls: rules.flatMap(({ name, names, action: result, errno, errnoRet: given, args }) => {
      const errnoRet = errnoOf(errno) ?? given;
      const all = [...(names ?? []), ...(name === undefined ? [] : [name])];
      if (all.length === 0) return [];
      const rule = { names: all, action: result, ...(errnoRet === undefined ? {} : { errnoRet }) };
      return [args === null || args === undefined || args.length === 0 ? rule : { ...rule, args }];
    }),
  };
}

/** Errors that profiles name. Source: errno(3) on Linux. */
const ERRORS: ReadonlyMap<string, number> = new Map([
  ["EPERM", 1],
  ["ENOENT", 2],
  ["EACCES", 13],
  ["EINVAL", 22],
  ["ENOSYS", 38],
  ["EOPNOTSUPP", 95],
]);

/** Returns the number of an error such as `EPERM`, which has precedence in podman's profiles. */
function errnoOf(name: string | undefined): number | undefined {
  if (name === undefined || name === "") return undefined;
  const number = /^\d{1,4}$/.test(name) ? Number(name) : ERRORS.get(name);
  if (number === undefined)
    throw new RequestError(
      `--seccomp: the error ${name} is none of ${[...ERRORS.keys()].join(", ")}; write its number`,
    );
  return number;
}

function parseProfile(text: string, path: string): z.infer<typeof profile> {
  if (text.length > PROFILE_LENGTH_MAX)
    throw new RequestError(`--seccomp: ${path} is longer than ${PROFILE_LENGTH_MAX} characters`);
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (cause) {
    throw new RequestError(`--seccomp: ${path} is not JSON`, { path }, { cause });
  }
  const result = profile.safeParse(json);
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  throw new RequestError(`--seccomp: ${path}: ${issue?.path.join(".") ?? ""}: ${issue?.message ?? "is not a profile"}`);
}
