import { ApiError } from "@keelson/fleet/client";

/** Returns a handler for `catch` of a request that only adds detail to the output, such as the names of machines. */
export function ifUnanswered<T>(value: T): (error: unknown) => T {
  return (error) => {
    if (!(error instanceof ApiError)) throw error;
    return value;
  };
}

/** Reports whether an error means that the server is too old for a request, or is not set up for it. */
export const isUnsupported = (error: unknown): boolean =>
  error instanceof ApiError && [404, 501].includes(error.status);
