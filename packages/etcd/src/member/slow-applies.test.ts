import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { Encoded } from "@keelson/grpc";
import { InternalRaftRequestSchema, RangeRequestSchema, TxnRequestSchema } from "@keelson/proto";
import { SimClock } from "@keelson/testkit";
import { type LogFields, silentLogger } from "@keelson/types";
import { expect, it } from "vitest";
import { filledServer, keyOf } from "../../test/lone-server.ts";
import { ITSELF } from "../auth/caller.ts";
import { EtcdError } from "../core/errors.ts";
import { SlowApplies } from "./slow-applies.ts";

const bytes = (text: string) => new TextEncoder().encode(text);

function logged(lines: LogFields[]) {
  return { ...silentLogger, warn: (msg: string, fields?: LogFields) => void lines.push({ msg, ...fields }) };
}

it("logs slow requests with upstream's text and fields, and without values, passwords and tokens", () => {
  const lines: LogFields[] = [];
  let slow = 0;
  const events = { onSlowApply: () => slow++ };
  const slowApplies = new SlowApplies({
    config: { slowApplyMs: 100 },
    clock: new SimClock(),
    logger: logged(lines),
    events,
  });
  const key = bytes("k\n");
  const value = bytes("secret");
  const header = { ID: 7n, username: "root" };
  const put = { key, value, lease: 5n };
  const txn = create(TxnRequestSchema, {
    compare: [{ key, target: 3, targetUnion: { case: "value", value } }],
    success: [{ request: { case: "requestPut", value: put } }],
  });
  const requests: MessageInitShape<typeof InternalRaftRequestSchema>[] = [
    { header, put },
    { header, txn },
    { header, leaseGrant: { TTL: 60n, ID: 255n } },
    { header, authUserAdd: { name: "eve", password: "secret", hashedPassword: "secret" } },
    { header, authenticate: { name: "eve", password: "secret", simpleToken: "secret" } },
    { header, v2: { method: "PUT", path: "/k", value: "secret", prevValue: "secret" } },
  ];
  for (const request of requests) slowApplies.onRequest(120.5, create(InternalRaftRequestSchema, request), {});
  expect(lines[0]).toEqual({
    msg: "apply request took too long",
    took: "120.5ms",
    "expected-duration": "100ms",
    prefix: "",
    request: 'header:<ID:7 username:"root"> put:<key:"k\\n" value_size:6 lease:5>',
    response: "",
  });
  expect(lines.slice(1).map((line) => String(line["request"]).replace('header:<ID:7 username:"root"> ', ""))).toEqual([
    'txn:<compare:<target:VALUE key:"k\\n" value_size:6> success:<request_put:<key:"k\\n" value_size:6 lease:5>>>',
    "lease_grant:<ttl:60-second id:00000000000000ff>",
    'auth_user_add:<name:"eve">',
    'authenticate:<name:"eve">',
    'v2:<method:"PUT" path:"/k" value_size:6 prev_value_size:6>',
  ]);
  expect(slow).toBe(requests.length);
});

it("logs slow reads with the number of keys and the size of the response, or with their error", async () => {
  const lines: LogFields[] = [];
  // Below 0, every read is slow.
  const { server, run } = await filledServer(3_000, { logger: logged(lines), slowApplyMs: -1 });
  const answered = async <T>(reply: Promise<T>): Promise<T | undefined> => {
    lines.length = 0;
    const settled = reply.catch(() => undefined);
    await run(1_000);
    return await settled;
  };
  const all = create(RangeRequestSchema, { key: bytes("k"), rangeEnd: bytes("l"), serializable: true });
  const reply = await answered(server.kv.encodedRange(all, ITSELF));
  const size = reply instanceof Encoded ? reply.bytes.length : 0;
  const request = 'key:"k" range_end:"l" serializable:true';
  const response = `range_response_count:3000 size:${size}`;
  expect(lines).toMatchObject([{ prefix: "read-only range ", request, response }]);
  await answered(server.kv.range(all, ITSELF));
  expect(lines).toMatchObject([{ response }]);

  const one = { key: keyOf(1) };
  const success = [{ request: { case: "requestRange" as const, value: one } }];
  await answered(server.kv.txn(create(TxnRequestSchema, { success }), ITSELF));
  expect(lines).toMatchObject([
    {
      prefix: "read-only txn ",
      request: 'success:<request_range:<key:"k00001">>',
      response: expect.stringMatching(/^responses:<range_response_count:1> size:\d+$/),
    },
  ]);

  await answered(server.kv.range(create(RangeRequestSchema, { ...one, revision: 99n }), ITSELF));
  expect(lines).toMatchObject([{ request: 'key:"k00001" revision:99', response: "", error: expect.any(EtcdError) }]);
});

it("logs the first 100 slow requests of a second, then each hundredth", () => {
  const lines: LogFields[] = [];
  const clock = new SimClock();
  const slowApplies = new SlowApplies({ config: { slowApplyMs: 100 }, clock, logger: logged(lines), events: {} });
  const request = create(InternalRaftRequestSchema, {});
  const burst = () => {
    for (let i = 0; i < 1_000; i++) slowApplies.onRequest(101, request, {});
    return lines.splice(0).length;
  };
  expect(burst()).toBe(109);
  clock.run(1_000);
  expect(burst()).toBe(109);
});
