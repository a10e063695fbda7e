// A separate entry point, so that the server does not load the agent.
export { BUILDER_METRICS, UpdateServer, type UpdateServerOptions } from "./update-server.ts";
