// Finds Docker's daemons by their processes, wherever a package, a snap or a user has put their files.
import { CommandError } from "../io.ts";
import { type Computer, DOCKER } from "./computer.ts";

/**
 * Prints the owner, the arguments and the runtime directory of each daemon. It skips daemons that run inside a
 * container.
 */
const LIST = `for comm in $(grep -lx dockerd /proc/[0-9]*/comm 2>/dev/null); do
  process=\${comm%/comm}
  [ "$process/ns/pid" -ef /proc/self/ns/pid ] || continue
  printf '%s\\t' "$(stat -c %u "$process")" "$(tr '\\0' ' ' <"$process/cmdline")"
  tr '\\0' '\\n' <"$process/environ" | sed -n 's/^XDG_RUNTIME_DIR=//p' | tr -d '\\n'
  echo
done`;

const USUAL_SOCKET = "/var/run/docker.sock";
const IMPORT = "Import each volume instead: docker cp CONTAINER:/PATH/. - | fleetctl volume import VOLUME";

/** Returns the socket of the daemon that a line of {@link LIST} describes. */
export function findSocket(line: string): string {
  const [owner, command = "", runtimeDirectory] = line.split("\t");
  const named = /(?:-H|--host)[= ]unix:\/\/(\/\S+)/.exec(command)?.[1];
  if (named !== undefined) return named;
  return owner === "0" ? USUAL_SOCKET : `${runtimeDirectory || `/run/user/${owner}`}/docker.sock`;
}

/**
 * Returns the sockets of the running daemons. Stopped daemons are left out, because a request to their sockets would
 * start them and their containers.
 */
export async function listSockets(computer: Computer): Promise<string[]> {
  const lines = (await computer.run(LIST)).split("\n").filter((line) => line !== "");
  return [...new Set(lines.map(findSocket))];
}

/** Refuses a computer whose Docker cannot be taken over. @throws CommandError */
export async function checkDaemon(docker: Computer): Promise<void> {
  let security: string;
  try {
    security = await docker.run(`${DOCKER} info --format '{{json .SecurityOptions}}'`);
  } catch (error) {
    const other = (await listSockets(docker)).find((socket) => socket !== USUAL_SOCKET);
    if (other === undefined) throw error;
    throw new CommandError(
      `Docker on ${docker.name} listens at ${other}, but a takeover needs root's daemon at ${USUAL_SOCKET}. ${IMPORT}`,
    );
  }
  if (/name=(?:userns|rootless)/.test(security))
    throw new CommandError(
      `Docker on ${docker.name} shifts the owners of files, so a copy would belong to the wrong users. ${IMPORT}`,
    );
}
