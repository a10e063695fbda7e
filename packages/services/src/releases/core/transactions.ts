import { type Definition, TRANSACTION_SERVICES_MAX } from "@keelson/service-records/schemas";

/** Splits a deploy into transactions. No service comes before one that it waits for. */
export function transactionsOf(services: readonly Definition[]): (readonly Definition[])[] {
  if (services.length <= TRANSACTION_SERVICES_MAX) return [services];
  const left = new Map(services.map((service) => [service.name, service]));
  const visit = (name: string): Definition[] => {
    const service = left.get(name);
    left.delete(name);
    return service === undefined ? [] : [...service.after.flatMap(visit), service];
  };
  return [
    ...Map.groupBy(
      services.flatMap(({ name }) => visit(name)),
      (_, i) => Math.floor(i / TRANSACTION_SERVICES_MAX),
    ).values(),
  ];
}
