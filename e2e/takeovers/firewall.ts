// The firewall of a generated server, as its administrator has set it up to be loaded at each boot.
import { formatRange } from "./compose-file.ts";
import { ADDRESSES, type Port, type Project, type Server } from "./model.ts";
import { formatWrite } from "./shell.ts";

const RULES_FILE = "/etc/docker-user.rules";
const UNIT = `[Unit]
Before=docker.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=iptables-restore --noflush ${RULES_FILE}
[Install]
WantedBy=multi-user.target`;

/** Returns a script that sets the firewall up. The projects must already run. */
export function formatFirewall(server: Server): string {
  const lines: string[] = [];
  const rules = server.projects.flatMap(listRules);
  if (server.hasUfw) lines.push("apt-get install -y ufw", "ufw allow 22/tcp");
  if (rules.length > 0) {
    // The shell expands this text, because only Docker knows the names of its bridges.
    const table = ["*filter", ":DOCKER-USER - [0:0]", ...rules, "-A DOCKER-USER -j RETURN", "COMMIT"];
    lines.push(`cat >>${server.hasUfw ? "/etc/ufw/after.rules" : RULES_FILE} <<EOF`, ...table, "EOF");
  }
  if (server.hasUfw) lines.push("ufw --force enable");
  else if (rules.length > 0)
    lines.push(formatWrite("/etc/systemd/system/firewall.service", UNIT), "systemctl enable --now firewall");
  return lines.join("\n");
}

function listRules(project: Project): string[] {
  const rules = project.services.flatMap(({ ports }) => ports).flatMap(listPortRules);
  if (project.obstacle === "rule that names Docker's bridge") {
    const bridge = `br-$(docker network inspect -f '{{.Id}}' ${project.name}_default | cut -c -12)`;
    rules.push(`-o ${bridge} ! -s ${ADDRESSES.office} -j DROP`);
  }
  return rules.map((rule) => `-A DOCKER-USER -i eth0 ${rule}`);
}

function listPortRules({ rule, published, target, count, protocol }: Port): string[] {
  if (rule === undefined || published === undefined) return [];
  if (rule === "reject-container-port") return [`-p ${protocol} --dport ${formatRange(target, count, ":")} -j REJECT`];
  const match = `-p ${protocol} -m conntrack --ctorigdstport ${formatRange(published, count, ":")}`;
  if (rule === "drop") return [`${match} -j DROP`];
  return [`-s ${ADDRESSES.office} ${match} -j RETURN`, `${match} -j DROP`];
}
