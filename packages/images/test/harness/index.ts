export { JsonSchema } from "./json-schema.ts";
export { digestOf, MANIFEST_TYPE, makeImage, ordinaryImage, writeLayout } from "./make-image.ts";
export { startRegistry, type TestRegistry } from "./registry.ts";
