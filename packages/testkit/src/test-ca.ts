import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** A certificate with its key, as files. */
export interface TestCertificate {
  readonly certFile: string;
  readonly keyFile: string;
}

/** Options of {@link TestCa.issue}. */
export interface IssueOptions {
  /** Host names and IP addresses in the certificate. Default none. */
  readonly hosts?: readonly string[];
  /** Whether the certificate expired yesterday. */
  readonly expired?: boolean;
  /** Default: for servers and clients. */
  readonly usage?: "serverAuth" | "clientAuth";
}

const DAY_MS = 86_400_000;

/** A certificate authority of a test, in a directory of its own, made by openssl, so that the tests do not rely on our own code. */
export class TestCa {
  readonly dir: string;
  readonly name: string;
  /** Its own certificate. */
  readonly caFile: string;
  readonly #config: string;

  /** @param name of the CA; several may share a directory */
  constructor(dir: string, name = "ca") {
    this.dir = dir;
    this.name = name;
    this.caFile = join(dir, `${name}.crt`);
    this.#config = join(dir, `${name}.cnf`);
    writeFileSync(join(dir, `${name}.txt`), "");
    writeFileSync(join(dir, `${name}.txt.attr`), "unique_subject = no\n");
    writeFileSync(join(dir, `${name}.srl`), "1000\n");
    writeFileSync(this.#config, configOf(dir, name));
    const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"];
    const out = ["-keyout", join(dir, `${name}.key`), "-out", this.caFile];
    this.#openssl("req", "-x509", ...key, "-days", "2", "-subj", `/CN=${name}`, ...out);
  }

  /** Issues a certificate with `commonName` (none when empty), in files of that name unless another is given. */
  issue(commonName: string, options: IssueOptions = {}, file = commonName): TestCertificate {
    const paths = { certFile: join(this.dir, `${file}.crt`), keyFile: join(this.dir, `${file}.key`) };
    const request = join(this.dir, `${file}.csr`);
    const subject = commonName === "" ? "/O=keelson" : `/CN=${commonName}`;
    const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", paths.keyFile];
    this.#openssl("req", "-new", ...key, "-subj", subject, "-out", request);
    const extensions = join(this.dir, `${file}.ext`);
    const hosts = (options.hosts ?? []).map((host) => `${/^[\d.]+$|:/.test(host) ? "IP" : "DNS"}:${host}`);
    const names = hosts.length === 0 ? "" : `subjectAltName=${hosts.join(",")}\n`;
    writeFileSync(extensions, `extendedKeyUsage=${options.usage ?? "serverAuth,clientAuth"}\n${names}`);
    const lastDay = Date.now() + (options.expired === true ? -1 : 1) * DAY_MS;
    const dates = ["-startdate", stamp(Date.now() - 2 * DAY_MS), "-enddate", stamp(lastDay)];
    const files = ["-in", request, "-out", paths.certFile, "-extfile", extensions];
    this.#openssl("ca", "-batch", "-notext", "-config", this.#config, ...dates, ...files);
    return paths;
  }

  revoke(certificate: TestCertificate): void {
    this.#openssl("ca", "-config", this.#config, "-revoke", certificate.certFile);
  }

  /** Writes the certificate revocation list to `file`, and returns its path. */
  writeRevocationList(file = join(this.dir, `${this.name}.crl`)): string {
    this.#openssl("ca", "-config", this.#config, "-gencrl", "-out", file);
    return file;
  }

  #openssl(...args: string[]): void {
    execFileSync("openssl", args, { cwd: this.dir, stdio: ["ignore", "ignore", "pipe"] });
  }
}

/** Replaces the files of `to` by those of `from`. */
export function replaceCertificate(to: TestCertificate, from: TestCertificate): void {
  writeFileSync(to.certFile, readFileSync(from.certFile));
  writeFileSync(to.keyFile, readFileSync(from.keyFile));
}

/** Formats a time as `20260102030405Z`. */
function stamp(ms: number): string {
  return new Date(ms).toISOString().replace(/\.\d+|[-:T]/g, "");
}

function configOf(dir: string, name: string): string {
  return `[ca]
default_ca = it
[it]
database = ${join(dir, `${name}.txt`)}
serial = ${join(dir, `${name}.srl`)}
new_certs_dir = ${dir}
certificate = ${join(dir, `${name}.crt`)}
private_key = ${join(dir, `${name}.key`)}
default_md = sha256
default_crl_days = 1
policy = any
[any]
organizationName = optional
commonName = optional
`;
}
