import type { X509Certificate } from "node:crypto";
import { type BoundMethod, type BoundService, type HttpHandler, RpcError, Status } from "@keelson/grpc";
import { TEXT_TYPE } from "../services/http-replies.ts";
import type { Guard, Need, Rights } from "./guard.ts";
import { type KeysOfLease, needsOfPage, type Rule, ruleOf, WRITE_ALL } from "./needs.ts";

/** Begins with upstream's text, which scripts look for. */
const DENIED = "etcdserver: permission denied";

/** Applies a {@link Guard} to all calls and pages of a member. */
export class Gatekeeper {
  readonly #guard: Guard;
  readonly #keysOf: KeysOfLease;
  readonly #rights = new WeakMap<X509Certificate, Rights | "all">();

  constructor(guard: Guard, keysOf: KeysOfLease) {
    this.#guard = guard;
    this.#keysOf = keysOf;
  }

  services(services: readonly BoundService[]): BoundService[] {
    return services.map((service) => ({ ...service, methods: service.methods.map((method) => this.#method(method)) }));
  }

  /** Guards plain HTTP. `isCall` tells the requests that end in one of the guarded services. */
  pages(next: HttpHandler, isCall: (path: string) => boolean = () => false): HttpHandler {
    return (request) => {
      const { certificate, headers, method, path } = request;
      // A browser shows its user's certificate for any page that sends a request here.
      const isFromPage = certificate !== undefined && headers.origin !== undefined;
      const rights = isCall(path) ? "all" : this.#rightsOf(certificate);
      const why = isFromPage
        ? "web pages may not ask"
        : rights === "all"
          ? undefined
          : whyNot(rights, needsOfPage(method, path));
      return why === undefined ? next(request) : { status: 403, headers: TEXT_TYPE, body: `${DENIED}: ${why}\n` };
    };
  }

  #method(method: BoundMethod): BoundMethod {
    const rule = (ruleOf(method.path) ?? (() => WRITE_ALL)) as Rule<unknown>;
    const { methodKind } = method.desc;
    const hasManyRequests = methodKind === "bidi_streaming" || methodKind === "client_streaming";
    const handler: BoundMethod["handler"] = (request, context) => {
      const rights = this.#rightsOf(context.certificate);
      if (rights === "all") return method.handler(request, context);
      const check = (one: unknown) => {
        const why = whyNot(rights, rule(one, this.#keysOf));
        if (why !== undefined) throw new RpcError(Status.PERMISSION_DENIED, `${DENIED}: ${why}`);
        return one;
      };
      return method.handler(
        hasManyRequests ? checked(request as AsyncIterable<unknown>, check) : check(request),
        context,
      );
    };
    return { ...method, handler };
  }

  #rightsOf(certificate: X509Certificate | undefined): Rights | "all" {
    if (certificate === undefined) return "all";
    let rights = this.#rights.get(certificate);
    if (rights === undefined) this.#rights.set(certificate, (rights = this.#guard(certificate)));
    return rights;
  }
}

function whyNot(rights: Rights, needs: readonly Need[]): string | undefined {
  // A transaction without operations is a call, too.
  for (const need of needs.length === 0 ? [{ do: "status" } as const] : needs) {
    const why = rights(need);
    if (why !== undefined) return why;
  }
  return undefined;
}

async function* checked(
  requests: AsyncIterable<unknown>,
  check: (request: unknown) => unknown,
): AsyncIterable<unknown> {
  for await (const request of requests) yield check(request);
}
