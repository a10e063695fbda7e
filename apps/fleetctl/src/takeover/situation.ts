import type { Project } from "@keelson/compose";
import type { VolumeEntity } from "@keelson/services/client";
import type { NewReplica, Replica } from "./replicas.ts";
import type { DockerProject, Site } from "./site.ts";

/** A service in the Compose file. */
export type Service = NonNullable<ReturnType<Project["services"]["get"]>>;

/** The two sides of a project. The checks that apply in both directions need only this. */
export interface Comparison {
  readonly site: Site;
  readonly project: Project;
  readonly docker: DockerProject;
  readonly replicas: readonly Replica[];
  readonly forgetData: readonly string[];
}

/** Everything from which a takeover is planned. */
export interface Situation extends Comparison {
  readonly replicas: readonly NewReplica[];
  /** The volumes of the cluster. */
  readonly volumes: readonly VolumeEntity[];
  readonly skipsBackup?: boolean;
}
