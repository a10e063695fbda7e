import { mkdir, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runProcess, scaled, tempDir } from "@keelson/testkit";
import { expect, it } from "vitest";
import { openMachineImages } from "../src/index.ts";
import { makeUmociImage, must, startDockerRegistry } from "./harness/upstream.ts";

// skopeo and podman are the reference: the same policy.json decides for them and for rkt.

const accept = [{ type: "insecureAcceptAnything" }];
const reject = [{ type: "reject" }];
const signed = [{ type: "signedBy", keyType: "GPGKeys", keyPath: "/nowhere/key.gpg" }];

/** Policies for images of `host`, and for files in `dir`. */
function policies(host: string, dir: string): Record<string, unknown> {
  const docker = (scopes: Record<string, unknown>, fallback: unknown = reject) => ({
    default: fallback,
    transports: { docker: scopes },
  });
  return {
    "accepts all": { default: accept },
    "rejects all": { default: reject },
    "accepts a host": docker({ [host]: accept }),
    "accepts another host": docker({ "registry.example": accept, [`${host}0`]: accept }),
    "accepts a namespace": docker({ [`${host}/team`]: accept }),
    "accepts half a name": docker({ [`${host}/te`]: accept, [`${host}/team/ap`]: accept }),
    "accepts a tag": docker({ [`${host}/team/app:v1`]: accept, [`${host}/team/app`]: reject }),
    "accepts another tag": docker({ [`${host}/team/app:v2`]: accept }),
    "rejects a repository": docker({ [`${host}/team/app`]: reject, [host]: accept }, accept),
    "accepts a domain": docker({ "*.0.1": accept }),
    "accepts a domain with its port": docker({ [`*.0.1:${host.split(":")[1]}`]: accept }),
    "rejects a wider domain": docker({ "*.0.0.1": accept, "*.1": reject }, accept),
    "rejects a transport": docker({ "": reject }, accept),
    "has two requirements": docker({ [host]: [...accept, ...reject] }, accept),
    "wants signatures": docker({ [host]: signed }, accept),
    "accepts directories": {
      default: reject,
      transports: { oci: { [dir]: accept }, "oci-archive": { [`${dir}/a.tar`]: accept } },
    },
    "accepts docker save": { default: reject, transports: { "docker-archive": { "": accept } } },
    "has a relative path": { default: accept, transports: { oci: { "images/app": accept } } },
    "has a path with dots": { default: accept, transports: { "oci-archive": { "/srv/../app": accept } } },
    "has a scope of docker save": { default: accept, transports: { "docker-archive": { "/srv": accept } } },
    "has an unknown transport": { default: accept, transports: { future: { x: accept } } },
    "has an unknown field": { default: accept, comment: "x" },
    "has an unknown type": docker({ "registry.example": [{ type: "signed" }] }, accept),
    "has an unknown field of a requirement": docker({ "registry.example": [{ type: "reject", why: "" }] }, accept),
    "has no keys": docker({ "registry.example": [{ type: "signedBy", keyType: "GPGKeys" }] }, accept),
    "has no default": { transports: {} },
    "has an empty default": { default: [] },
    "has an empty list": docker({ [host]: [] }, accept),
    "is a list": [],
  };
}

it(
  "images are accepted and refused as by skopeo and podman",
  async () => {
    await using dir = await tempDir("policy");
    await makeUmociImage(dir.path);
    await using registry = await startDockerRegistry(dir.path);
    const name = `${registry.host}/team/app:v1`;
    const layout = `oci:${dir.join("layout")}:v1`;
    await must("skopeo", ["copy", "-q", "--dest-tls-verify=false", layout, `docker://${name}`]);
    await must("skopeo", ["copy", "-q", layout, `oci-archive:${dir.join("a.tar")}:v1`]);
    await must("skopeo", ["copy", "-q", layout, `docker-archive:${dir.join("d.tar")}:app:v1`]);
    const home = dir.join("home");
    const file = join(home, ".config/containers/policy.json");
    await mkdir(join(home, ".config/containers"), { recursive: true });
    const env = { ...process.env, HOME: home };
    const skopeo = async (source: string) => {
      const copy = dir.join(source.split(":")[0] ?? "");
      const flags = ["copy", "-q", "--src-tls-verify=false", source, `dir:${copy}`];
      return (await runProcess("skopeo", flags, { env })).code === 0;
    };
    const podman = async () => {
      const storage = ["--root", dir.join("podman"), "--runroot", dir.join("run"), "--storage-driver=vfs"];
      return (await runProcess("podman", [...storage, "pull", "-q", "--tls-verify=false", name], { env })).code === 0;
    };
    const files = [layout, `oci-archive:${dir.join("a.tar")}`, `docker-archive:${dir.join("d.tar")}`];
    const theirs = async () => {
      const [byPodman, ...others] = await Promise.all([podman(), ...[`docker://${name}`, ...files].map(skopeo)]);
      const [bySkopeo, oci, archive, saved] = others;
      return { registry: [bySkopeo, byPodman], layout: oci, archive, saved };
    };
    const ours = async () => {
      using machine = await openMachineImages({ root: dir.join("store"), home, retry: { retries: 0 } });
      const messages: string[] = [];
      const attempt = (action: Promise<unknown>) =>
        action.then(
          () => true,
          (error: Error) => {
            messages.push(error.message);
            return false;
          },
        );
      const pulled = await attempt(machine.store.pull(name));
      const result = {
        registry: [pulled, pulled],
        layout: await attempt(machine.store.importLayout(dir.join("layout"))),
        archive: await attempt(machine.store.importArchive(dir.join("a.tar"))),
        saved: await attempt(machine.store.importArchive(dir.join("d.tar"))),
      };
      // Each refusal names the file.
      expect(messages.filter((text) => !text.includes(file))).toEqual([]);
      return result;
    };
    let refusals = 0;
    for (const [title, policy] of Object.entries(policies(registry.host, dir.path))) {
      await writeFile(file, JSON.stringify(policy));
      const [expected, found] = [await theirs(), await ours()];
      expect({ title, ...found }).toEqual({ title, ...expected });
      if (!found.registry[0]) refusals++;
    }
    expect(refusals).toBeGreaterThan(10);
    // podman finds no file then, and refuses all images if the system has none either.
    await rm(file);
    await symlink("missing", file);
    expect(await ours()).toMatchObject({ registry: [false, false], saved: false });
    await rm(file);
    for (const text of ["", "{", '{"default":[{"type":"reject"}],"default":[{"type":"insecureAcceptAnything"}]}']) {
      await writeFile(file, text);
      expect(await ours()).toEqual(await theirs());
    }
  },
  scaled(300_000),
);
