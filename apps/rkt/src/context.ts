import { digestsInUse, type ImageStore, openMachineImages, podImages } from "@keelson/images";
import { PodRuntime, systemctlManager } from "@keelson/pods";
import { formatErrorChain, type Logger, silentLogger } from "@keelson/types";
import type { Context, Io } from "./io.ts";

/** Creates the environment of a command. Pods and images are opened when a command needs them. */
export function makeContext(io: Io, isRoot: boolean, directory: string | undefined): Context {
  let images: Promise<ImageStore> | undefined;
  let pods: Promise<PodRuntime> | undefined;
  const root = directory === undefined ? {} : { root: directory };
  const openImages = async (): Promise<ImageStore> => {
    const inUse = async () => digestsInUse(await (await openPods()).imagesInUse());
    const onWarning = (text: string) => io.err(`warning: ${text}`);
    const { store } = await openMachineImages({ ...root, environment: io.environment, inUse, onWarning });
    return store;
  };
  const openPods = async (): Promise<PodRuntime> => {
    pods ??= PodRuntime.open({
      images: {
        get: async (name) => await podImages(await context.images()).get(name),
        pull: async (name, options) => await podImages(await context.images()).pull(name, options),
      },
      services: systemctlManager(),
      environment: io.environment,
      logger: warningsTo(io),
      directory,
    });
    return await pods;
  };
  const context: Context = {
    io,
    isRoot,
    pods: openPods,
    images: async () => {
      images ??= openImages();
      return await images;
    },
  };
  return context;
}

/** Returns a logger that prints warnings to standard error, such as why `rkt gc` left a pod. */
function warningsTo(io: Io): Logger {
  const text = (value: unknown) => (value instanceof Error ? formatErrorChain(value) : String(value).trim());
  return {
    ...silentLogger,
    warn: (message, fields = {}) => io.err(`warning: ${[message, ...Object.values(fields).map(text)].join(": ")}`),
  };
}
