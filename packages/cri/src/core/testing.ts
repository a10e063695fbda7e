import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { CAPABILITIES } from "@keelson/pods/sandbox";
import { ContainerConfigSchema, PodSandboxConfigSchema } from "@keelson/proto/cri";
import type { ContainerInput } from "./container-plan.ts";
import type { MachineFacts } from "./machine.ts";

export const MACHINE: MachineFacts = { hostname: "node", architecture: "amd64", capabilities: CAPABILITIES };

/** Returns the input of a container whose image has the user `app` in the group `extra`, and a volume. Its sandbox has the process 77. */
export function inputOf(
  config: MessageInitShape<typeof ContainerConfigSchema> = {},
  sandbox: MessageInitShape<typeof PodSandboxConfigSchema> = {},
): ContainerInput {
  const run = {
    user: "",
    env: ["A=image"],
    entrypoint: ["/entry"],
    cmd: ["cmd"],
    workingDir: "",
    labels: {},
    exposedPorts: [],
    volumes: ["/data"],
  };
  return {
    id: "c".repeat(64),
    directory: "/pod/apps/c",
    config: create(ContainerConfigSchema, config),
    sandbox: { id: "5".repeat(64), directory: "/pod", config: create(PodSandboxConfigSchema, sandbox), pid: 77 },
    machine: MACHINE,
    image: {
      id: "sha256:1",
      name: "app",
      config: { architecture: "amd64", os: "linux", diffIds: [], run },
      layers: [{ diffId: "sha256:2", path: "/layer" }],
      files: { passwd: "app:x:1000:1000::/:/bin/sh\n", group: "app:x:1000:\nextra:x:2000:app\n" },
    },
  };
}
