// An image that somebody has pushed hides the registry's image of the same name. One that a takeover has pushed
// stands for Docker's local copy, so it does that only until something pulls the name.
import type { PushedImageEntity } from "@keelson/services/client";
import { DEFAULT_PROJECT } from "@keelson/services/definition";
import type { ImagePusher } from "./image-pusher.ts";
import type { ServiceSpec } from "./spec.ts";

type Pusher = Pick<ImagePusher, "find" | "identifyLocal">;

/** Decides which of the cluster's pushed images a deploy uses. */
export class PushedImages {
  readonly #pusher: Pusher | undefined;
  readonly #pulled = new Set<string>();
  readonly #superseded = new Set<PushedImageEntity>();
  /** The images that have been compared with those of this computer. */
  readonly #compared = new Set<PushedImageEntity>();

  constructor(pusher: Pusher | undefined) {
    this.#pusher = pusher;
  }

  /** The images from a takeover in whose place the deploy uses the registry's. */
  get superseded(): PushedImageEntity[] {
    return [...this.#superseded];
  }

  /** Notes that the user asks for the registry's image. As in Docker, all services with that name then get it. */
  preferRegistry(name: string): void {
    if (!name.startsWith("localhost/")) this.#pulled.add(name);
  }

  /**
   * Returns the pushed image that a service is to run, if there is one.
   *
   * @param isUnbuilt whether the image has `build`, but is pulled. The result of an earlier build must not hide it.
   */
  async choose(
    spec: ServiceSpec,
    project: string,
    name: string,
    { isUnbuilt }: { readonly isUnbuilt: boolean },
  ): Promise<PushedImageEntity | undefined> {
    const pushed = await this.#pusher?.find(project, name);
    if (pushed === undefined) return undefined;
    if (pushed.dockerId === undefined) {
      if (isUnbuilt) return undefined;
      if (spec.extras.isAlwaysPulled === true && this.#pulled.has(name)) warnUnpulled(spec, pushed);
      return pushed;
    }
    if (this.#pulled.has(name)) {
      this.#superseded.add(pushed);
      return undefined;
    }
    await this.#compareWithLocal(spec, name, pushed);
    return pushed;
  }

  /** The local image may as well be an older one on somebody's laptop, so the user has to choose it. */
  async #compareWithLocal(spec: ServiceSpec, name: string, pushed: PushedImageEntity): Promise<void> {
    if (this.#compared.has(pushed)) return;
    this.#compared.add(pushed);
    const localId = await this.#pusher?.identifyLocal(name);
    if (localId === undefined || localId === pushed.dockerId) return;
    spec.risks.push(
      `${spec.origin}: ${name} stays the image that was taken over from Docker, although this computer has another one of that name. To use that one, run fleetctl image push -p ${pushed.project} ${name} and deploy again`,
    );
  }
}

/** This includes the images of a takeover by 0.6.0, whose records look like those of `fleetctl image push`. */
function warnUnpulled(spec: ServiceSpec, { project, name }: PushedImageEntity): void {
  const flag = project === DEFAULT_PROJECT ? "" : `-p ${project} `;
  spec.risks.push(
    `${spec.origin}: ${name} is not pulled despite pull_policy, because an image of that name was pushed into the cluster. To use the registry's, run fleetctl image rm ${flag}${name} and deploy again`,
  );
}
