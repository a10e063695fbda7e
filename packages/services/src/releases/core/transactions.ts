import { TXN_OPS_MAX } from "@keelson/coordination";
import { type Definition, ServiceError, TRANSACTION_SERVICES_MAX } from "@keelson/service-records/schemas";

/** A service writes its record and a revision, and deletes an old one. A project writes its deployment and its release. */
const WRITES = { ofService: 3, ofProject: 2, others: 4 };
const PROJECTS_MAX = Math.floor((TXN_OPS_MAX - WRITES.others - WRITES.ofService) / WRITES.ofProject);

/**
 * Splits a deploy into transactions. No service comes before one that it waits for.
 *
 * @param projects the number of projects that get a release, all of which the last transaction writes
 * @throws ServiceError
 */
export function transactionsOf(services: readonly Definition[], projects = 1): (readonly Definition[])[] {
  if (projects > PROJECTS_MAX)
    throw new ServiceError(`one deploy can change ${PROJECTS_MAX} projects, but this one has ${projects}: split it up`);
  const room = TXN_OPS_MAX - WRITES.others - WRITES.ofProject * projects;
  const size = Math.min(Math.floor(room / WRITES.ofService), TRANSACTION_SERVICES_MAX);
  if (services.length <= size) return [services];
  const left = new Map(services.map((service) => [service.name, service]));
  const visit = (name: string): Definition[] => {
    const service = left.get(name);
    left.delete(name);
    return service === undefined ? [] : [...service.after.flatMap(visit), service];
  };
  const ordered = services.flatMap(({ name }) => visit(name));
  return [...Map.groupBy(ordered, (_, i) => Math.floor(i / size)).values()];
}
