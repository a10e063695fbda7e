import { lstatSync, readlinkSync } from "node:fs";
import { dirname, join, normalize } from "node:path";

/** Links that are followed in one path before it counts as a circle, as in the kernel. */
const LINKS_MAX = 40;

/** The folder that is the root directory of a machine. */
export class Root {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  /**
   * Returns where a path of the machine is. Links in its directories are followed as the machine will follow them, so they never lead out
   * of the folder. The last part is not followed.
   */
  resolve(path: string): string {
    const parts = normalize(path)
      .split("/")
      .filter((part) => part !== "");
    const last = parts.pop();
    if (last === undefined) return this.path;
    let at = "/";
    let links = 0;
    for (let part = parts.shift(); part !== undefined; part = parts.shift()) {
      const next = join(at, part);
      const target = this.#linkAt(next);
      if (target === undefined) at = next;
      else if (++links > LINKS_MAX) throw new Error(`${path}: too many symbolic links`);
      else {
        parts.unshift(
          ...normalize(join(target.startsWith("/") ? "/" : dirname(next), target))
            .split("/")
            .filter((one) => one !== ""),
        );
        at = "/";
      }
    }
    return join(this.path, at, last);
  }

  #linkAt(path: string): string | undefined {
    const real = join(this.path, path);
    return lstatSync(real, { throwIfNoEntry: false })?.isSymbolicLink() === true ? readlinkSync(real) : undefined;
  }
}
