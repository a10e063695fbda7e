// The texts and lists that several records contain. They reach the proxy's configuration, so each has its syntax.

import { SYNTAX } from "@keelson/proxy/core";
import * as z from "zod";

/** Maximum length of a list that has no limit of its own. */
export const LIST_MAX = 200;
export const SECRET_NAME = /^[A-Za-z0-9_][\w.-]{0,127}$/;
/** The secret with the credentials for pulls, in the format of containers-auth.json(5). */
export const REGISTRY_AUTH = "registry-auth";

export const name = z.string().regex(SYNTAX.name);
export const hostName = z.string().regex(SYNTAX.host).regex(/^[^*]/);
export const secretName = z.string().regex(SECRET_NAME);
export const port = z.int().min(1).max(65_535);
export const list = <T extends z.ZodType>(item: T) => z.array(item).max(LIST_MAX);
/** The id of a cluster key, and an HMAC of the content under that key. */
export const contentId = z.string().regex(/^[0-9a-f]{8}-[0-9a-f]{32}$/);
export const recipient = z.string().regex(/^age1[0-9a-z]{58}$/);
export const options = z.array(z.object({ section: z.string(), name: z.string(), value: z.string() }));
export const subnet = z.union([z.ipv4(), z.ipv6(), z.cidrv4(), z.cidrv6()]).refine((text) => SYNTAX.subnet.test(text));
