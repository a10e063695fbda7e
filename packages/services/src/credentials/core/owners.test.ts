import { describe, expect, it } from "vitest";
import { NAMED } from "../../data/core/volumes.ts";
import { propose, TestCluster } from "../../testing/test-cluster.ts";
import { DESTROYED_MAX, EXPIRY_MS, findOwner, planOwners, planReference } from "./owners.ts";
import { explainExcess } from "./service.ts";

const NAME = "shop-db-main";
const IMAGE = `docker.io/library/node@sha256:${"a".repeat(64)}`;

class Cluster extends TestCluster {
  add(project: string, name: string, nowMs = 0, isOneOff?: boolean): this {
    this.deploy({ ...propose({ name }, { project }), isOneOff }, { nowMs });
    return this.settle(nowMs);
  }

  destroy(name: string, nowMs = 0): this {
    return this.put("service", name, undefined).settle(nowMs);
  }

  /** Runs the controller, which must need only one round. */
  settle(nowMs: number): this {
    this.apply(...planOwners(this.view, nowMs).flatMap(({ writes }) => writes));
    expect(planOwners(this.view, nowMs)).toEqual([]);
    return this;
  }

  /** Returns why the credential of a project may not deploy a container, which may mount a named volume. */
  explain(project: string, name: string, volume?: string): string | undefined {
    const { settings, runtime } = propose({ name }, { project, isContainer: true, network: "bridge" });
    const options = Object.entries({
      PrivateMounts: "yes",
      PrivateNetwork: "yes",
      DevicePolicy: "closed",
      ...(volume === undefined ? {} : { ExecStartPre: `/usr/lib/rkt/rt-create directory ${NAMED}${volume} 1:1` }),
    }).map(([key, value]) => ({ section: "Service", name: key, value }));
    options.push({ section: "Service", name: "ExecStartPre", value: `/usr/lib/rkt/rt-prepare %N --net=none ${IMAGE}` });
    return explainExcess(
      { name, image: IMAGE, options, files: [], settings, runtime: { ...runtime, secrets: [] } },
      { view: this.view, project, privateRegistries: [], usages: [], privileged: [], decode: String },
    );
  }
}

describe("the name of a destroyed service", () => {
  it("stays with its project", () => {
    const cluster = new Cluster().add("shop-db", NAME).destroy(NAME);
    expect(cluster.explain("shop", NAME)).toBe(`the name ${NAME}, which belongs to another project`);
    expect(cluster.explain("shop-db", NAME)).toBeUndefined();
  });

  it("keeps its start when its project deploys it again, and gets a new one from an admin for another project", () => {
    const cluster = new Cluster().add("shop-db", NAME, 1).destroy(NAME, 2).add("shop-db", NAME, 3);
    expect(cluster.view.get("owner", NAME)).toEqual({ project: "shop-db", sinceMs: 1 });
    cluster.destroy(NAME, 4).add("shop", NAME, 5);
    expect(cluster.view.get("owner", NAME)).toEqual({ project: "shop", sinceMs: 5 });
  });

  it("is freed after a long time, unless it has volumes", () => {
    const cluster = new Cluster().add("shop", "shop-web").add("shop", "shop-db").pin("shop-db@1.service", ["/data"]);
    cluster.destroy("shop-web", 5).destroy("shop-db", 5);
    const listNames = (nowMs: number) => [...cluster.settle(nowMs).view.all("owner").keys()];
    expect(listNames(EXPIRY_MS + 4)).toEqual(["shop-db", "shop-web"]);
    expect(listNames(EXPIRY_MS + 5)).toEqual(["shop-db"]);
  });

  it("is freed by newer ones only of its own project, which do not include one-off commands", () => {
    const cluster = new Cluster().add("blog", "blog-web").destroy("blog-web");
    for (let i = 0; i <= DESTROYED_MAX; i++) cluster.add("shop", `shop-n${i}`, i).destroy(`shop-n${i}`, i);
    cluster.add("shop", "shop-web-run-1", 200, true).destroy("shop-web-run-1", 200);
    const owners = ["blog-web", "shop-n0", "shop-n1", "shop-web-run-1"].map((name) => findOwner(cluster.view, name));
    expect(owners).toEqual(["blog", undefined, "shop", undefined]);
  });

  it("is kept while a service exists whose Conflicts= has named it", () => {
    const cluster = new Cluster().add("shop", "shop-web");
    const plan = () => planReference(cluster.view, NAME, { project: "shop", referrers: ["shop-web"], nowMs: 0 });
    cluster.apply(...(plan()?.writes ?? [])).add("shop", NAME);
    expect(plan()).toBeUndefined();
    expect(findOwner(cluster.destroy(NAME).settle(EXPIRY_MS).view, NAME)).toBe("shop");
    expect(findOwner(cluster.destroy("shop-web", EXPIRY_MS).view, NAME)).toBeUndefined();
  });
});

describe("the volumes of a destroyed service", () => {
  it("are only for its project, whatever its name begins with", () => {
    const cluster = new Cluster().add("shop-db", NAME).pin(`${NAME}@1.service`, [`${NAMED}shop_shared`]);
    expect(cluster.destroy(NAME).explain("shop", "shop-web", "shop_shared")).toContain("the path");
    cluster.add("shop", "shop-db").pin("shop-db@1.service", [`${NAMED}shop_data`]);
    expect(cluster.destroy("shop-db").explain("shop", "shop-web", "shop_data")).toBeUndefined();
  });

  it("are only for its project even without a pin", () => {
    const cluster = new Cluster().add("shop_x", "shop_x-db").destroy("shop_x-db");
    expect(cluster.explain("shop", "shop-web", "shop_x_data")).toContain("the path");
    expect(cluster.explain("shop_x", "shop_x-db", "shop_x_data")).toBeUndefined();
  });

  it("reveal the project of a service that version 0.5.0 has destroyed", () => {
    const cluster = new Cluster().pin(`${NAME}@1.service`, [`${NAMED}shop-db_data`]).settle(0);
    expect(cluster.explain("shop-db", NAME, "shop-db_data")).toBeUndefined();
    expect(cluster.explain("shop", NAME)).toContain("belongs to another project");
  });

  it("are for no credential if their project is unknown", () => {
    const cluster = new Cluster().pin(`${NAME}@1.service`, [`${NAMED}.units/${NAME}@1/%2Fdata`]).settle(0);
    for (const project of ["shop", "shop-db"]) expect(cluster.explain(project, NAME)).toContain("which has volumes");
  });
});
