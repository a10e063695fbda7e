// The pure part.
export { describeConfig } from "./config.ts";
export { listImageConditions, listImageFacts } from "./health.ts";
export {
  decideDuty,
  type ImageServer,
  listCopySources,
  listHolders,
  listImageServers,
  listPullSources,
} from "./placement.ts";
export { listDisplaced, namePushedImage, type PushedImage, spellImage } from "./pushed.ts";
export { hashName, listRetainedImages, listScheduledImages } from "./retained.ts";
