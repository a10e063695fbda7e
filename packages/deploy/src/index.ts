export { type ReadOptions, readDefinitions } from "./definitions.ts";
export type { DeployHost } from "./host.ts";
export { describeInspected, type InspectedImage, isSameImage } from "./image-inspected.ts";
export { ImagePusher } from "./image-pusher.ts";
export type { FirstContent, Uploads } from "./large-files.ts";
export {
  isProjectPath,
  printProject,
  readAllProfiles,
  readComposeSpecs,
  readProject,
  readProjectName,
} from "./read-compose.ts";
export { checkProfiles, listUnsent, selectServices } from "./select-services.ts";
export { explainStartOrder } from "./start-order.ts";
