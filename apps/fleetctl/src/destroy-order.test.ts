import { expect, it } from "vitest";
import { sortForDestroy } from "./destroy-order.ts";

it("puts each service before those that it needs", () => {
  const db = { name: "db", needs: [] };
  const api = { name: "api", needs: ["db"] };
  const web = { name: "web", needs: ["api", "db"] };
  expect(sortForDestroy([db, web, api])).toEqual([web, api, db]);
});

it("keeps the order if a server of 0.6.0 reports no dependencies", () => {
  const services = ["db", "web"].map((name) => ({ name, needs: undefined }));
  expect(sortForDestroy(services)).toEqual(services);
});
