import { crc32 } from "@keelson/types";

/** Returns the short id by which the cluster remembers that it has given a piece of advice. */
export const identifyAdvice = (text: string): string => crc32(0, new TextEncoder().encode(text)).toString(36);
