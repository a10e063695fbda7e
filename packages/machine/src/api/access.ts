import type { X509Certificate } from "node:crypto";
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { ACTIONS, DESK_PATH } from "@keelson/desk/calls";
import {
  ALL_RIGHTS,
  type ApiAccess,
  type ApiContext,
  ApiError,
  type ApiRequest,
  type Rights,
  sendJson,
} from "@keelson/fleet";
import { RefusalLog } from "@keelson/tls/internal";
import {
  type Action,
  CERTIFICATE_PATH,
  type Identity,
  identityOf,
  REQUEST_BYTES_MAX,
  whyForbidden,
} from "@keelson/trust";
import type { Call, Fields, Parts } from "./call.ts";
import { CertificateCalls } from "./certificates.ts";
import { readRequest, sendItems, toApiError } from "./wire.ts";

/** Maximum size of the request of a caller with a role, without its input. */
const KNOWN_BYTES_MAX = 1 << 20;
/** Maximum number of running calls of one role. Most start a program. */
const RUNNING_MAX = 32;
/** Fields that the log of changes has. The others may be secret. */
const LOGGED = [
  "name",
  "role",
  "kind",
  "type",
  "id",
  "host",
  "isStolen",
  "do",
  "unit",
  "force",
  "command",
  "version",
  "path",
  "mode",
];

type Request = Omit<ApiRequest, "rights">;

/** The other side of a connection. `open`: without TLS, which the door has admitted. */
interface Client {
  readonly who: Identity | "open" | undefined;
  readonly certificate: X509Certificate | undefined;
}

/** Applies the roles to all calls of fleetd, serves those of the desk, and logs each change with its author. */
export class ClosedAccess implements ApiAccess {
  readonly #parts: Parts;
  readonly #certificates: CertificateCalls;
  readonly #refusals: RefusalLog;
  readonly #clients = new WeakMap<Socket, Client>();
  readonly #running = new Map<string, number>();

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
    if (path !== CERTIFICATE_PATH && !path.startsWith(DESK_PATH)) {
      if (method !== "GET" && typeof who === "object") {
        response.once(
          "finish",
          () => response.statusCode < 300 && this.#logChange(raw, who, { call: `${method} ${path}` }),
        );
      }
      return false;
    }
    if (method !== "POST") throw new ApiError(405, "only POST supported against this resource");
    if (path === CERTIFICATE_PATH) await this.#certificates.serve(request, certificate);
    else
      await this.#serveDesk(fleet, request, path.slice(DESK_PATH.length)).catch((error: unknown) =>
        Promise.reject(toApiError(error)),
      );
    return true;
  }

  rightsOf(raw: IncomingMessage): Rights {
    const { who } = this.#clientOf(raw.socket);
    return who === "open" ? ALL_RIGHTS : this.#rightsOf(raw, who);
  }

  #rightsOf(raw: IncomingMessage, who: Identity | undefined): (action: Action) => string | undefined {
    if (who !== undefined) return (action) => whyForbidden(who, action, this.#parts.agent.machine.memory.name);
    const { remoteAddress: from = "" } = raw.socket;
    const reason = "the certificate is not of this cluster, has expired, or was revoked";
    this.#refusals.warn(from, { from, reason });
    throw new ApiError(401, reason);
  }

  async #serveDesk(fleet: ApiContext, { raw, response, signal }: Request, name: string): Promise<void> {
    if (!Object.hasOwn(ACTIONS, name)) throw new ApiError(404, `this machine has no call ${name}; update it`);
    const action = ACTIONS[name as keyof typeof ACTIONS];
    const client = this.#clientOf(raw.socket);
    const who = client.who === "open" ? undefined : client.who;
    const needsRole = action !== "anyone" && !(client.who === "open" && name === "adopt");
    const why = needsRole ? this.#rightsOf(raw, who)(action) : undefined;
    if (why !== undefined) {
      this.#refusals.warn(why, { by: who?.name, call: name, reason: why });
      throw new ApiError(403, why);
    }
    const { fields, input } = await readRequest(raw, who === undefined ? REQUEST_BYTES_MAX : KNOWN_BYTES_MAX);
    using _ = this.#enter(who?.role ?? "");
    const isLook =
      ["anyone", "status", "logs"].includes(action) ||
      (name === "revoke" && fields.isSet("dryRun")) ||
      (name === "trial" && fields.all["do"] === "extend");
    if (who !== undefined && !isLook) this.#logChange(raw, who, { call: name, ...loggedOf(fields) });
    // Loaded at the first call: an idle machine does without them.
    const { HANDLERS } = await import("./handlers.ts");
    const call: Call = { ...this.#parts, fleet, who, certificate: client.certificate, fields, input, signal };
    const result = await HANDLERS[name as keyof typeof ACTIONS](call);
    if (Symbol.asyncIterator in Object(result)) await sendItems(response, result as AsyncIterable<unknown>, signal);
    else sendJson(response, 200, result);
  }

  /** Counts a running call. By role, so that those who read logs cannot keep an admin out. */
  #enter(role: string): Disposable {
    const add = (count: number) => void this.#running.set(role, (this.#running.get(role) ?? 0) + count);
    if ((this.#running.get(role) ?? 0) >= RUNNING_MAX)
      throw new ApiError(429, `${RUNNING_MAX} calls are running already`);
    add(1);
    return { [Symbol.dispose]: () => add(-1) };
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
      const root = { name: "root", role: "admin", key: this.#parts.agent.machine.memory.id } as const;
      return { who: isLocal ? root : "open", certificate: undefined };
    });
  }
}

function loggedOf({ all }: Fields): Record<string, unknown> {
  const program = Array.isArray(all["argv"]) ? { program: all["argv"][0] as unknown } : {};
  return {
    ...Object.fromEntries(LOGGED.filter((name) => all[name] !== undefined).map((name) => [name, all[name]])),
    ...program,
  };
}
