import { statSync } from "node:fs";
import {
  digestsInUse,
  ImageNotFoundError,
  type ImageStore,
  openMachineImages,
  type StoredImage,
} from "@keelson/images";
import { decodeEntry, StoreLayout } from "@keelson/images/internal";
import { parseReference } from "@keelson/oci";
import { PodStore } from "@keelson/pods/sandbox";
import type { AuthConfig } from "@keelson/proto/cri";
import type { Logger } from "@keelson/types";

/** Maximum number of names whose images are remembered. */
const NAMES_MAX = 4096;

/** What has been read from the store since its last change. */
interface View {
  readonly version: string;
  readonly byName: Map<string, Promise<StoredImage | undefined>>;
  all?: Promise<StoredImage[]> | undefined;
}

/** The image store of the machine, which rkt uses too. Answers come from memory until the store changes. */
export class Images {
  readonly #store: ImageStore;
  readonly #layout: StoreLayout;
  readonly #logger: Logger;
  #view: View | undefined;
  #removing: Promise<unknown> = Promise.resolve();

  private constructor(store: ImageStore, logger: Logger) {
    this.#store = store;
    this.#layout = new StoreLayout(store.root);
    this.#logger = logger;
  }

  /** @throws StoreError, RegistryConfigError */
  static async open(root: string, logger: Logger): Promise<Images> {
    const inUse = async () => digestsInUse(await new PodStore(root).imagesInUse());
    return new Images((await openMachineImages({ root, inUse })).store, logger);
  }

  get root(): string {
    return this.#store.root;
  }

  async list(): Promise<readonly StoredImage[]> {
    const view = this.#current();
    view.all ??= this.#remember(this.#store.list());
    return await view.all;
  }

  /** Finds an image by name, digest or id. */
  async find(name: string): Promise<StoredImage | undefined> {
    const read = () => this.#remember(this.#store.get(name).catch(ignoreMissing));
    return await this.#current().byName.getOrInsertComputed(name, read);
  }

  /** Pulls an image. Each pull reads the registry settings again, and has its own connections and tokens, so that no pod uses another's login. */
  async pull(name: string, auth: AuthConfig | undefined, signal: AbortSignal): Promise<StoredImage> {
    const entry = { ...auth, identitytoken: auth?.identityToken, registrytoken: auth?.registryToken };
    const login = decodeEntry(entry, "the login in the pod's imagePullSecrets");
    const { registry } = parseReference(name);
    using images = await openMachineImages({
      root: this.root,
      // A mirror does not get the login of its registry.
      extraCredentials: { find: (host) => (host === registry ? login : undefined) },
      onWarning: (warning) => this.#logger.warn("left out a part of an image", { name, warning }),
    });
    try {
      return await images.store.pull(name, { signal });
    } finally {
      this.#view = undefined;
    }
  }

  /** Removes an image with all of its names. A missing one is no error. @throws ImageInUseError when a pod of rkt needs it */
  async remove(name: string): Promise<void> {
    const removal = this.#removing.then(() => this.#store.remove(name).catch(ignoreMissing));
    this.#removing = removal.catch(() => {});
    await removal.finally(() => {
      this.#view = undefined;
    });
  }

  /** Marks all images as used, so that `rkt image gc` leaves them. On a node, kubelet decides which ones go. */
  async keep(): Promise<void> {
    for (const { id } of await this.list()) await this.#store.get(id).catch(ignoreMissing);
  }

  #current(): View {
    const version = (["names", "images", "layers"] as const)
      .map((name) => statSync(this.#layout.directory(name), { bigint: true, throwIfNoEntry: false })?.mtimeNs)
      .join();
    if (this.#view?.version !== version || this.#view.byName.size > NAMES_MAX)
      this.#view = { version, byName: new Map() };
    return this.#view;
  }

  /** An error is not remembered. */
  #remember<T>(answer: Promise<T>): Promise<T> {
    answer.catch(() => {
      this.#view = undefined;
    });
    return answer;
  }
}

function ignoreMissing(error: unknown): undefined {
  if (error instanceof ImageNotFoundError) return undefined;
  throw error;
}
