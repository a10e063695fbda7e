// The certificates of the ingress, and the CA that issues them.
import * as z from "zod";
import { contentId, secretName } from "./syntax.ts";

const validity = { content: contentId, fromMs: z.number(), untilMs: z.number() };

export const CertificateRecord = z.object({
  /** The certificate from ACME. The CA advises a renewal at `advisedMs`, and is asked again at `askMs`. */
  issued: z
    .object({ ...validity, directory: z.string(), advisedMs: z.number().optional(), askMs: z.number().optional() })
    .optional(),
  /** The certificate in the secret of `Certificate=`. */
  provided: z.object(validity).optional(),
  /** The order in progress, with its private key. It is stored before the CA is asked, and its URL before it is finalized. */
  order: z
    .object({
      key: contentId,
      directory: z.string(),
      createdMs: z.number(),
      url: z.string().optional(),
      pollMs: z.number().optional(),
    })
    .optional(),
  /** Set by `fleetctl ingress --renew`. */
  isRequested: z.boolean().optional(),
  error: z
    .object({
      message: z.string(),
      count: z.int(),
      retryMs: z.number(),
      ingressRevision: z.number(),
      /** The number of failed validations, and the time of the last one. */
      validation: z.object({ count: z.int(), atMs: z.number() }).optional(),
    })
    .optional(),
});
export type CertificateRecord = z.infer<typeof CertificateRecord>;

export const Acme = z.object({
  directory: z.url({ protocol: /^https$/ }),
  email: z.email().optional(),
  ca: z.string().max(65_536).optional(),
  profile: z.string().max(100).optional(),
  /** External account binding: the key identifier, and the secret that contains the HMAC key. */
  eab: z.object({ keyId: z.string().min(1).max(1_024), secret: secretName }).optional(),
});
export type AcmeSettings = z.infer<typeof Acme>;
