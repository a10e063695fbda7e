import { it } from "vitest";
import { tellFailover } from "../stories/failover.ts";

it("three processes form a cluster, and the unit and the data of one that loses its power survive", async () => {
  await tellFailover("process");
});
