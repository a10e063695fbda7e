import * as z from "zod";

const file = z.string().max(65_536).optional();

/** A place outside the cluster that holds restic repositories, with everything that is needed to reach it. */
export const Location = z.object({
  /** In restic's syntax: `s3:…`, `sftp:…` or an absolute path. It contains no secret, and is shown to all users. */
  url: z.string().min(1).max(1_024),
  /** Such as `AWS_ACCESS_KEY_ID`. */
  variables: z.record(z.string(), z.string().max(8_192)),
  sshKey: file,
  knownHosts: file,
  caCertificate: file,
});
export type Location = z.infer<typeof Location>;
