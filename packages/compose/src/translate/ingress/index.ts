import type { Project } from "../../read/project.ts";
import type { Output } from "../output.ts";
import { publishesWebPorts, readTraefikSetup } from "./docker-tools.ts";
import { readLabels } from "./labels.ts";
import { translateVirtualHost } from "./nginx-proxy.ts";
import { checkUntranslatedRouters, translateTraefik, usesTraefik } from "./traefik.ts";

/** Translates what services tell Traefik or nginx-proxy. That is left to the project's own proxy, if it keeps one on port 80 or 443. */
export function translateIngress(project: Project, outputs: readonly Output[]): void {
  const setup = readTraefikSetup(project);
  const ownProxy = outputs.find(({ service }) => publishesWebPorts(service));
  for (const out of outputs) {
    const labels = readLabels(out.service);
    const hasOwnHosts = out.last("Host") !== undefined;
    const isTranslated = !hasOwnHosts && ownProxy === undefined;
    if (!isTranslated && usesTraefik(labels)) {
      const reason = hasOwnHosts ? "x-fleet has Host" : `${ownProxy?.name} publishes port 80 or 443`;
      out.service.warn(`has labels for Traefik, which have no effect because ${reason}`);
      if (hasOwnHosts) checkUntranslatedRouters(out, labels, setup);
    }
    if (isTranslated && usesTraefik(labels)) translateTraefik(out, labels, setup);
    else if (isTranslated) translateVirtualHost(out);
    const unread = [...labels].filter(([name]) => !name.startsWith("traefik."));
    const caddy = isTranslated ? unread.find(([name]) => /^caddy(?:_\d+)?$/.test(name)) : undefined;
    if (caddy !== undefined && out.last("Host") === undefined)
      caddy[1].refuse("is a label of caddy-docker-proxy, which is not translated: write Host in x-fleet");
    else if (unread.length > 0)
      (out.service.peek("labels") ?? out.service.peek("deploy")?.peek("labels"))?.warn(
        "has no effect, except for those of Traefik: no program reads them here",
      );
    out.service.get("labels");
  }
}
