import type { Project } from "@keelson/compose";
import type { VolumeEntity } from "@keelson/services/client";
import type { NewReplica } from "./replicas.ts";
import type { DockerProject, Site } from "./site.ts";

/** Everything from which a takeover is planned. */
export interface Situation {
  readonly site: Site;
  readonly project: Project;
  readonly docker: DockerProject;
  readonly replicas: readonly NewReplica[];
  /** The volumes of the cluster. */
  readonly volumes: readonly VolumeEntity[];
  readonly forgetData: readonly string[];
  readonly skipsBackup?: boolean;
}
