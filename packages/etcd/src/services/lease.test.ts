import { create } from "@bufbuild/protobuf";
import { type CallContext, Metadata } from "@keelson/grpc";
import { LeaseKeepAliveRequestSchema, type LeaseKeepAliveResponse } from "@keelson/proto";
import { SimClock } from "@keelson/testkit";
import { expect, it } from "vitest";
import type { EtcdServer } from "../server.ts";
import { leaseService } from "./lease.ts";
import { lasting } from "./local-calls.ts";

it("handles the end of a stream that lost its leader while the client did not read", async () => {
  const clock = new SimClock();
  const server = {
    config: { electionMs: 1_000 },
    member: {
      leader: 0n,
      term: 1,
      electionMs: 1_000,
      every: clock.every.bind(clock),
      view: { header: () => undefined },
    },
    lease: { renew: async () => 60 },
  } as unknown as EtcdServer;
  const metadata = new Metadata();
  metadata.add("hasleader", "true");
  const context = lasting({ metadata, peer: "", certificateName: undefined } as CallContext);
  const rest = Promise.withResolvers<IteratorResult<unknown>>();
  const first = { value: create(LeaseKeepAliveRequestSchema, { ID: 1n }), done: false };
  const steps = [Promise.resolve(first), rest.promise];
  const requests = { [Symbol.asyncIterator]: () => ({ next: () => steps.shift() }) };
  const handler = leaseService(server).methods.find(({ desc }) => desc.name === "LeaseKeepAlive")?.handler;
  const responses = handler?.(requests, context) as AsyncGenerator<LeaseKeepAliveResponse>;
  expect((await responses.next()).value).toMatchObject({ TTL: 60n });
  // The stream is suspended until the client has read the response.
  await clock.runAsync(5_000);
  await expect(responses.next()).rejects.toThrow("etcdserver: no leader");
  // Vitest fails, and a server exits, if nothing handles this.
  rest.reject(new Error("context canceled"));
});
