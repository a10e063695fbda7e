import { MemoryEtcd, MemoryStore } from "@keelson/coordination/testing";
import { Registry, RegistryWriter } from "@keelson/fleet";
import { SystemClock } from "@keelson/log/system";
import { silentLogger } from "@keelson/types";
import { onTestFinished } from "vitest";
import { type CallInput, parseRequest } from "../src/api/validation.ts";
import { ServiceView } from "../src/core/view.ts";
import type { Item } from "../src/notifications/formats.ts";
import { callReceiver } from "../src/notifications/send.ts";
import { findReceiver, setReceiver } from "../src/notifications/settings.ts";
import { newKey } from "../src/secrets/age.ts";
import { Keyring } from "../src/secrets/keyring.ts";

/** Starts the parts of a new server that store and call the receiver `team`. */
export async function startServer(etcd = new MemoryEtcd(new SystemClock())) {
  const stop = new AbortController();
  const registry = new Registry({ store: new MemoryStore(etcd), clock: etcd.clock, logger: silentLogger });
  await registry.sync();
  void registry.run(stop.signal);
  onTestFinished(() => stop.abort());
  const store = { view: new ServiceView(registry), writer: new RegistryWriter(registry) };
  const keyring = new Keyring({
    ...store,
    machineId: "m1",
    identity: await newKey(),
    saveIdentity: async () => {},
    isHolder: true,
    membership: () => undefined,
  });
  const parts = { ...store, keyring, hasEngine: true };
  return {
    ...parts,
    etcd,
    async add(request: CallInput<"setReceiver">) {
      await setReceiver(parts, "team", parseRequest("setReceiver", request));
      await keyring.register();
      return findReceiver(store.view, "team");
    },
    call: (...items: Item[]) => callReceiver(keyring, findReceiver(store.view, "team"), items, stop.signal),
  };
}
