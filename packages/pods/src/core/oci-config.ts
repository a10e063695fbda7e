import type { SeccompFilter } from "./seccomp.ts";
import type { SeccompProfile } from "./seccomp-profile.ts";
import type { IdRange } from "./user-namespace.ts";

/** A mount of config.json. */
export interface OciMount {
  readonly destination: string;
  readonly type: string;
  readonly source: string;
  readonly options: readonly string[];
  /** With the option `idmap`: the IDs that the owners of its files get. */
  readonly uidMappings?: readonly IdRange[];
  readonly gidMappings?: readonly IdRange[];
}

/** A namespace of config.json. Without a path crun creates it. */
export interface OciNamespace {
  readonly type: string;
  readonly path?: string;
}

/** The fields of config.json that are used here. Source: runtime-spec 1.1, config.md, config-linux.md. */
export interface OciConfig {
  readonly ociVersion: string;
  readonly root: { readonly path: string; readonly readonly: boolean };
  readonly hostname?: string;
  readonly process: {
    readonly terminal: boolean;
    readonly user: { readonly uid: number; readonly gid: number; readonly additionalGids?: readonly number[] };
    readonly args: readonly string[];
    readonly env: readonly string[];
    readonly cwd: string;
    readonly capabilities: Readonly<
      Record<"bounding" | "effective" | "permitted" | "ambient" | "inheritable", readonly string[]>
    >;
    readonly noNewPrivileges: boolean;
    readonly oomScoreAdj?: number;
    readonly rlimits?: readonly { readonly type: string; readonly soft: number; readonly hard: number }[];
  };
  readonly mounts: readonly OciMount[];
  readonly annotations: Readonly<Record<string, string>>;
  readonly linux: {
    readonly namespaces: readonly OciNamespace[];
    readonly uidMappings?: readonly IdRange[];
    readonly gidMappings?: readonly IdRange[];
    readonly seccomp?: SeccompFilter | SeccompProfile;
    readonly maskedPaths?: readonly string[];
    readonly readonlyPaths?: readonly string[];
    readonly sysctl?: Readonly<Record<string, string>>;
    readonly resources: { readonly devices: readonly { readonly allow: boolean; readonly access: string }[] };
    readonly rootfsPropagation: "private" | "rslave" | "rshared";
  };
}
