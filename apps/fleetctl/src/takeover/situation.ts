import type { Project, ProjectOptions } from "@keelson/compose";
import type { ServiceEntity, VolumeEntity } from "@keelson/services/client";
import type { Definition } from "@keelson/services/definition";
import type { Context } from "../io.ts";
import type { NewReplica, Replica } from "./replicas.ts";
import type { DockerProject, Site } from "./site.ts";
import type { Copy } from "./transfer.ts";

/** A service in the Compose file. */
export type Service = NonNullable<ReturnType<Project["services"]["get"]>>;

/** What decides where a service looks for its data. */
export type Revision = Pick<Definition, "name" | "options" | "image" | "imageConfig" | "dataDirectory">;

/** The two sides of a project. The checks that apply in both directions need only this. */
export interface Comparison {
  readonly site: Site;
  readonly project: Project;
  readonly docker: DockerProject;
  readonly replicas: readonly Replica[];
  readonly forgetData: readonly string[];
}

export type Parties = Pick<Comparison, "site" | "forgetData">;

/** Everything from which a takeover is planned. */
export interface Situation extends Comparison {
  readonly replicas: readonly NewReplica[];
  /** The volumes of the cluster. */
  readonly volumes: readonly VolumeEntity[];
  /** The services, if the user has asked for other images than Docker's. */
  readonly onNewImages?: readonly Revision[];
  readonly skipsBackup?: boolean;
  /** Whether the ingress has certificates, or gets them with ACME. */
  readonly hasCertificates?: boolean;
}

/** Everything from which the way back is planned. */
export interface Return extends Omit<Comparison, "replicas"> {
  readonly context: Context;
  /** The options with which the project was read. */
  readonly options: ProjectOptions;
  /** The keys of the services that `docker compose up` will start. `project` has those of all profiles. */
  readonly active: readonly string[];
  readonly services: readonly ServiceEntity[];
  /** The copies of an interrupted attempt. The units that say where the data belongs may be gone by now. */
  readonly earlier: readonly Copy[];
  /** The volumes of the takeover, including those that it has found in place. */
  readonly takenOver: readonly string[];
  /** Those of them that it has filled with Docker's data. */
  readonly copied: readonly string[];
  /** Docker's paths of the copies whose originals have changed since. */
  readonly changed: readonly string[];
}
