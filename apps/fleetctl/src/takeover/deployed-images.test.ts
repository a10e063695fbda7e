import { expect, it } from "vitest";
import { explainOtherImage } from "./deployed-images.ts";

const OLD = `@sha256:${"a".repeat(64)}`;
const NEW = `@sha256:${"b".repeat(64)}`;
const BUILT = "fleet.internal/shop/shop-web:latest";

/** The service has returned to `image` from the last of `deployed`, if those differ. */
function explain(name: string, image: string, deployed = [image]): string | undefined {
  const changeTo = (one: string) => [{ service: "shop-web", revision: 1, cause: "", state: "", image: one }];
  const releases = [
    ...deployed.map((one) => ({ changes: changeTo(one) })),
    { cause: "rollback", changes: changeTo(image) },
  ];
  return explainOtherImage({ name: "shop-web", image }, name, releases);
}

it.for([
  ["nginx", `docker.io/library/nginx:latest${OLD}`],
  ["docker.io/library/nginx:1", `fleet.internal/shop/nginx:1${OLD}`],
  ["registry.example.com:5000/web:1", `registry.example.com:5000/web:1${OLD}`],
  [`nginx${OLD}`, `docker.io/library/nginx${OLD}`],
  ["shop-web", BUILT + OLD],
  ["web", `fleet.internal/default/web:latest${OLD}`],
  ["registry.example.com:5000/web:1", `fleet.internal/shop/registry.example.com-5000/web:1${OLD}`],
] as const)("accepts %s for %s", ([name, image]) => {
  expect(explain(name, image)).toBeUndefined();
});

it.for([
  ["web:2", `fleet.internal/shop/web:1${OLD}`],
  ["nginx", `docker.io/library/nginx:1${OLD}`],
  [`nginx${NEW}`, `docker.io/library/nginx${OLD}`],
] as const)("refuses %s for %s", ([name, image]) => {
  expect(explain(name, image)).toContain(`but the files here name ${name}`);
});

it("refuses a build that was rolled back, until it is deployed again", () => {
  expect(explain("shop-web", BUILT + OLD, [BUILT + OLD, BUILT + NEW])).toContain("has returned to an earlier version");
  expect(explain("shop-web", BUILT + NEW, [BUILT + OLD, BUILT + NEW])).toBeUndefined();
});

it("accepts a file that names the earlier tag after a rollback", () => {
  const first = `fleet.internal/shop/web:1${OLD}`;
  expect(explain("web:1", first, [first, `fleet.internal/shop/web:2${NEW}`])).toBeUndefined();
});
