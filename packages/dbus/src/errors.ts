import { UnitManagerError, UnitManagerUnavailableError } from "@keelson/unit";
import { DBusError } from "dbus-next";

/** Names of D-Bus errors that mean that systemd or the bus is unavailable. */
const UNAVAILABLE: ReadonlySet<string> = new Set([
  "org.freedesktop.DBus.Error.Disconnected",
  "org.freedesktop.DBus.Error.NoReply",
  "org.freedesktop.DBus.Error.NoServer",
  "org.freedesktop.DBus.Error.ServiceUnknown",
  "org.freedesktop.DBus.Error.NameHasNoOwner",
  "org.freedesktop.DBus.Error.Timeout",
  "org.freedesktop.DBus.Error.TimedOut",
]);

/** Converts a D-Bus error to one of the `UnitManager` port. The D-Bus name is in `details.dbusError`. */
export function portError(what: string, error: unknown): unknown {
  if (!(error instanceof DBusError)) return error;
  const Class = UNAVAILABLE.has(error.type) ? UnitManagerUnavailableError : UnitManagerError;
  return new Class(`systemd refused ${what}: ${error.text || error.type}`, { dbusError: error.type });
}

/** Reports whether an error was converted from the D-Bus error `name`. */
export function isBusError(error: unknown, name: string): boolean {
  if (error instanceof DBusError) return error.type === name;
  return error instanceof UnitManagerError && error.details["dbusError"] === name;
}

export const NO_SUCH_UNIT = "org.freedesktop.systemd1.NoSuchUnit";
