export { ConfigError, NotFoundError, StateError, UnsupportedError } from "./errors.ts";
export { type CriServerOptions, NETWORK_DIRECTORY, SOCKET, startCriServer } from "./server.ts";
