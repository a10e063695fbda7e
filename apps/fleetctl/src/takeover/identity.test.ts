import { expect, it } from "vitest";
import { listBoundPorts } from "./identity.ts";

it("finds the programs that listen only at Docker's address", () => {
  const sockets = `  sl  local_address rem_address   st
   0: 010011AC:1538 00000000:0000 0A
   1: 00000000:0016 00000000:0000 0A
   2: 010011AC:0050 020011AC:9C40 01
   0: 0000000000000000FFFF0000010011AC:1F90 00000000000000000000000000000000:0000 0A `;
  expect(listBoundPorts(sockets, "172.17.0.1")).toEqual([5432, 8080]);
  expect(listBoundPorts(sockets, "172.18.0.1")).toEqual([]);
});
