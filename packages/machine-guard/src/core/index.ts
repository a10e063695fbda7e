// The pure part.
export { admitsStrangers, judgeAdmission } from "./firewall/admission.ts";
export { listIrreplaceableImages } from "./kept-images.ts";
export { isShort } from "./memory.ts";
