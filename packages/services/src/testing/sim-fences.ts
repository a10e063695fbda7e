import type { FakeUnitManager } from "@keelson/fleet/testing";
import type { Clock } from "@keelson/types";
import { hasEnded } from "../agent/fence.ts";

/** `fleet-fence@` on a machine whose clock runs at its own rate. Its units ignore SIGTERM, so each runs until the last moment. */
export class SimFences {
  readonly #manager: FakeUnitManager;
  readonly #clock: Clock;
  readonly #rate: number;
  readonly #kills = new Map<string, Disposable>();

  constructor(
    manager: FakeUnitManager,
    clock: Clock,
    rate: number,
    onStart: (unit: string, content: string) => unknown,
  ) {
    this.#manager = manager;
    this.#clock = clock;
    this.#rate = rate;
    const start = manager.start.bind(manager);
    manager.start = async (unit, options) => {
      const content = (await manager.content(unit)) ?? "";
      options?.signal?.throwIfAborted();
      if (content.includes("BindsTo=fleet-fence@") && !this.#kills.has(unit)) return "dependency";
      if (hasEnded(await manager.status(unit))) onStart(unit, content);
      return await start(unit, options);
    };
  }

  uptimeMs(): number {
    return this.#rate * this.#clock.monotonicMs();
  }

  set(unit: string, killMs = 0): void {
    const kill = () => {
      this.#kills.delete(unit);
      if (this.#manager.pid(unit) !== undefined) this.#manager.crash(unit);
    };
    this.#kills.get(unit)?.[Symbol.dispose]();
    this.#kills.set(unit, this.#clock.after(Math.max(0, Math.ceil((killMs - this.uptimeMs()) / this.#rate)), kill));
  }
}
