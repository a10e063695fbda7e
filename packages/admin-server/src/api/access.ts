import type { X509Certificate } from "node:crypto";
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { ADMIN_PATH } from "@keelson/admin-client/paths";
import { ALL_RIGHTS, type ApiAccess, type ApiContext, ApiError, type ApiRequest, type Rights } from "@keelson/fleet";
import { RefusalLog } from "@keelson/tls/internal";
import { type Action, CERTIFICATE_PATH, type Identity, identityOf, whyForbidden } from "@keelson/trust";
import type { Parts } from "./call.ts";
import { CertificateCalls } from "./certificates.ts";
import type { Dispatcher } from "./dispatch.ts";

type Request = Omit<ApiRequest, "rights">;

/** A backup makes thousands of these requests. The call that started it has been logged. */
const MACHINE_TRANSFER = /^\/fleet\/v1\/volume-data\/[^/]+\/(?:rsync|restic)\//;
/** The servers make this call every few seconds. */
const LEDGER_EXCHANGE = "/fleet/v1/notifications/ledgers";

const isRoutine = ({ role }: Identity, path: string) =>
  MACHINE_TRANSFER.test(path) || (role === "server" && path === LEDGER_EXCHANGE);

/** The other side of a connection. `plaintext`: without TLS, which the TLS mode allows. */
interface Client {
  readonly who: Identity | "plaintext" | undefined;
  readonly certificate: X509Certificate | undefined;
}

/** Applies the roles to all calls of fleetd, serves those of the admin API, and logs each change with its author. */
export class RoleAccess implements ApiAccess {
  readonly #parts: Parts;
  readonly #certificates: CertificateCalls;
  readonly #refusals: RefusalLog;
  readonly #clients = new WeakMap<Socket, Client>();
  /** The changes that are under way, and not yet in the audit log. */
  readonly #unlogged = new WeakMap<IncomingMessage, { readonly who: Identity; readonly call: string }>();
  #dispatcher: Promise<Dispatcher> | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#refusals = new RefusalLog(parts.logger, "refused a call");
    this.#certificates = new CertificateCalls(parts, this.#refusals);
  }

  async serve(fleet: ApiContext, request: Request, path: string): Promise<boolean> {
    const { raw, response, method } = request;
    const { who, certificate } = this.#clientOf(raw.socket);
    if (who === undefined) response.setHeader("Connection", "close");
    // A browser shows its user's certificate for any page that sends a request here.
    if (certificate !== undefined && raw.headers.origin !== undefined) throw new ApiError(403, "web pages may not ask");
    if (path !== CERTIFICATE_PATH && !path.startsWith(ADMIN_PATH)) {
      if (method !== "GET" && method !== "HEAD" && typeof who === "object" && !isRoutine(who, path)) {
        this.#unlogged.set(raw, { who, call: `${method} ${path}` });
        response.once("close", () => response.headersSent && response.statusCode < 300 && this.audit(raw, {}));
      }
      return false;
    }
    if (method !== "POST") throw new ApiError(405, "only POST supported against this resource");
    if (path === CERTIFICATE_PATH) await this.#certificates.serve(request, certificate);
    else await this.#serveAdmin(fleet, request, path);
    return true;
  }

  audit(raw: IncomingMessage, details: Readonly<Record<string, unknown>>): void {
    const change = this.#unlogged.get(raw);
    if (change === undefined) return;
    this.#unlogged.delete(raw);
    this.#logChange(raw, change.who, { call: change.call, ...details });
  }

  rightsOf(raw: IncomingMessage): Rights {
    const { who } = this.#clientOf(raw.socket);
    return who === "plaintext" ? ALL_RIGHTS : this.#rightsOf(raw, who);
  }

  findProject(raw: IncomingMessage): string | undefined {
    const { who } = this.#clientOf(raw.socket);
    if (typeof who !== "object" || who.role !== "deploy") return undefined;
    const record = this.#parts.agent.machine.view?.keys.get(who.key);
    if (record?.revokedMs !== undefined) throw new ApiError(401, `${who.name} was removed from the cluster`);
    if (record?.project === undefined)
      throw new ApiError(503, `this machine does not know the project of ${who.name} yet`);
    return record.project;
  }

  identifyMachine(raw: IncomingMessage, fleet: ApiContext): string | undefined {
    const { who } = this.#clientOf(raw.socket);
    if (typeof who !== "object" || (who.role !== "server" && who.role !== "worker")) return undefined;
    if (who.machineId !== undefined || who.role === "worker") return who.machineId;
    // The certificate that a server signs for itself contains only its name. Engines come first, because a worker could register under that name.
    const { view } = fleet.registry;
    const ids = [...view.engines(), ...view.machines().map(({ record }) => record.id)];
    return ids.find((id) => view.machine(id)?.record.name === who.name);
  }

  #rightsOf(raw: IncomingMessage, who: Identity | undefined): (action: Action) => string | undefined {
    if (who !== undefined) return (action) => whyForbidden(who, action, this.#parts.agent.machine.state.name);
    const { remoteAddress: from = "" } = raw.socket;
    const reason = "the certificate is not of this cluster, has expired, or was revoked";
    this.#refusals.warn(from, { from, reason });
    throw new ApiError(401, reason);
  }

  async #serveAdmin(fleet: ApiContext, request: Request, path: string): Promise<void> {
    const { raw, signal } = request;
    const client = this.#clientOf(raw.socket);
    const who = client.who === "plaintext" ? undefined : client.who;
    // Loaded at the first call: an idle machine needs neither schemas nor handlers.
    this.#dispatcher ??= import("./dispatch.ts").then(({ Dispatcher }) => new Dispatcher());
    const call = { ...this.#parts, fleet, who, certificate: client.certificate, signal };
    await (await this.#dispatcher).serve(path, request, call, {
      authorize: (name, action) => {
        if (client.who === "plaintext" && name === "adopt") return;
        const why = this.#rightsOf(raw, who)(action);
        if (why === undefined) return;
        this.#refusals.warn(why, { by: who?.name, call: name, reason: why });
        throw new ApiError(403, why);
      },
      audit: (change) => who && this.#logChange(raw, who, change),
    });
  }

  #logChange(raw: IncomingMessage, { name, role }: Identity, what: Readonly<Record<string, unknown>>): void {
    this.#parts.logger.info("change", {
      by: name,
      as: role,
      from: raw.socket.remoteAddress ?? "this machine",
      ...what,
    });
  }

  #clientOf(socket: Socket): Client {
    return this.#clients.getOrInsertComputed(socket, () => {
      if (socket instanceof TLSSocket) {
        const certificate = socket.getPeerX509Certificate();
        return { who: socket.authorized && certificate ? identityOf(certificate) : undefined, certificate };
      }
      // Only root can connect to the Unix socket. The other side's address would be missing after a reset of TCP, too.
      const isLocal = socket.localAddress === undefined && !socket.destroyed;
      const root = { name: "root", role: "admin", key: this.#parts.agent.machine.state.id } as const;
      return { who: isLocal ? root : "plaintext", certificate: undefined };
    });
  }
}
