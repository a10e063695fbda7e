// The calls that list, deploy and change services. They need only etcd and the cluster key, so the simulator makes them too.
import type { Parts } from "@keelson/service-records";
import { requireFeature } from "@keelson/service-records/core";
import type { Handlers } from "../api/validation.ts";
import { checkNeighbours } from "../credentials/api.ts";
import { checkChosenImages } from "../credentials/chosen-images.ts";
import { checkPushedImages } from "../credentials/images.ts";
import { createDescriber } from "../monitoring/describe.ts";
import { deploy } from "../releases/deploy.ts";
import { describeReleases } from "../releases/describe.ts";
import { destroy, restart, restartProject, scale, startProject, stopProject } from "../releases/lifecycle.ts";
import { runCommand, startRun } from "../releases/one-off.ts";
import { rollBackProject, rollBackService } from "../releases/rollbacks.ts";
import { existing } from "../releases/stored.ts";
import { listSecrets, removeSecret, setSecret } from "../secrets/api.ts";

export function createDeployHandlers(parts: Parts) {
  const { view } = parts;
  return {
    listServices: () => ({ services: view.listedServices().map(createDescriber(parts)) }),
    getService: (_, name) => createDescriber(parts)(view.listedService(name) ?? existing(parts, name)),
    async deploy(request) {
      await checkNeighbours(parts, request.services);
      await checkPushedImages(parts, request);
      await checkChosenImages(parts, request.services);
      return await deploy(parts, { ...request, sender: "admin" }, (batch) => checkNeighbours(parts, batch));
    },
    destroyService: (_, name) => destroy(parts, name),
    scale: (request, name) => scale(parts, name, request.replicas),
    restart: ({ isRecreating }, name) => restart(parts, name, isRecreating),
    rollback: (request, name) => rollBackService(parts, name, request),
    rollbackProject: (request, name) => rollBackProject(parts, name, request),
    stopProject: (request, name) => stopProject(parts, name, request),
    startProject: (request, name) => startProject(parts, name, request),
    restartProject: (request, name) => restartProject(parts, name, request),
    listReleases: (_, project) => ({ releases: describeReleases(view, project) }),
    getOrigin: (_, project) => ({ origin: view.get("origin", project) }),
    async setOrigin({ origin }, project) {
      if (origin !== undefined) requireFeature(view, "dockerOrigins");
      const writes = [view.put("origin", project, origin)];
      await parts.writer.attempt(() => ({ conditions: [], writes, then: undefined }));
    },
    runCommand: (request, name) => runCommand(parts, name, request),
    startRun: (_, name) => startRun(parts, name),
    listSecrets: () => listSecrets(parts),
    setSecret: ({ value }, name) => setSecret(parts, name, Buffer.from(value, "base64")),
    removeSecret: (_, name) => removeSecret(parts, name),
  } satisfies Partial<Handlers>;
}
