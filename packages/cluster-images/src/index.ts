export { ClusterImages } from "./open.ts";
export { PushRelay } from "./push-relay.ts";
export { ImageReceiver } from "./receiver.ts";
