import { Channel, Metadata } from "@keelson/grpc";
import { Auth } from "@keelson/proto";
import { expect, it } from "vitest";
import { Etcd } from "../../src/index.ts";
import { parseRequest, summary } from "./answers.ts";
import { type CurlResponse, curl } from "./curl.ts";

const basic = (login: string) => `Authorization: Basic ${btoa(login)}`;

it("requires the role root while v3 authentication is on", async () => {
  await using etcd = await Etcd.start({ inMemory: true, enableV2: true, bcryptCost: 4 });
  const url = etcd.clientUrls[0] as string;
  using channel = new Channel(new URL(url).host);
  const { method } = Auth;
  const ask = async (request: string, ...headers: string[]) => {
    const [answer] = await curl(url, [{ ...parseRequest(request), headers }]);
    return summary(answer as CurlResponse);
  };
  expect(await ask("PUT /a value=1", basic("nobody:yet"))).toBe("201 set");
  expect(await ask("PUT /short value=1&ttl=1")).toBe("201 set");
  for (const name of ["root", "other"]) await channel.unary(method.userAdd, { name, password: "old" });
  await channel.unary(method.roleAdd, { name: "root" });
  await channel.unary(method.userGrantRole, { user: "root", role: "root" });
  await channel.unary(method.authEnable, {});

  const refused = "401 110 Insufficient credentials";
  expect(await ask("GET /a")).toBe(refused);
  expect(await ask("GET /a?wait=true")).toBe(refused);
  expect(await ask("PUT /a value=2")).toBe(refused);
  expect(await ask("PUT /a value=2", basic("root:wrong"))).toBe(refused);
  expect(await ask("PUT /a value=2", basic("other:old"))).toBe(refused);
  expect(await ask("PUT /a value=2", "Authorization: Basic ?")).toBe(refused);
  expect(await ask("DELETE /v2/members/abc")).toBe("401 Insufficient credentials");
  expect(await ask("GET /v2/members")).toBe("200");
  expect(await ask("PUT /a value=2", basic("root:old"))).toBe("200 set");
  // The leader itself needs no password to end what is over.
  expect(await ask("GET /short?wait=true&waitIndex=6", basic("root:old"))).toBe("200 expire");

  const { token } = await channel.unary(method.authenticate, { name: "root", password: "old" });
  expect(await ask("GET /a?quorum=true", `Authorization: Bearer ${token}`)).toBe("200 get");
  const metadata = Metadata.of({ token });
  await channel.unary(method.userChangePassword, { name: "root", password: "new" }, { metadata });
  expect(await ask("GET /a", basic("root:old"))).toBe(refused);
  expect(await ask("GET /a", basic("root:new"))).toBe("200 get");
});
