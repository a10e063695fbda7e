import { AlarmRequest_AlarmAction, type AlarmType } from "@keelson/proto";
import { ITSELF } from "../auth/caller.ts";
import type { GrowingRequest } from "../core/quota.ts";
import { wantedClusterVersion } from "../core/versions.ts";
import type { Member } from "../member/member.ts";
import { SERVER_VERSION } from "../version.ts";
import { Agreement, raiseCorrupt } from "./agreement.ts";
import { startAutoCompaction } from "./auto-compaction.ts";
import { Space } from "./space.ts";

const CHECK_MS = 1_000;

/** Background tasks of a member: quota, automatic compaction, comparison of the members, cluster version. */
export class Upkeep implements Disposable {
  readonly #member: Member;
  readonly #space: Space;
  readonly #agreement: Agreement;
  readonly #timers: (Disposable | undefined)[];

  constructor(member: Member) {
    this.#member = member;
    this.#space = new Space(member);
    this.#agreement = new Agreement(member);
    this.#timers = [member.every(CHECK_MS, () => this.#check()), startAutoCompaction(member)];
  }

  /** Refuses a request for which there is no space. @throws EtcdError */
  admit(request: GrowingRequest): void {
    this.#space.admit(request);
  }

  [Symbol.dispose](): void {
    for (const timer of this.#timers) timer?.[Symbol.dispose]();
  }

  #check(): void {
    if (this.#member.leader === 0n) return;
    const { id, damage, view } = this.#member;
    if (damage !== undefined && !view.alarms.isCorrupt(id)) raiseCorrupt(this.#member, id);
    this.#space.check();
    if (!this.#member.isLeader) return;
    this.#keepClusterVersion();
    this.#disarmRemoved();
    void this.#agreement.check();
  }

  /** Disarms the alarms of removed members, which would stop writes or keep the health checks failing. */
  #disarmRemoved(): void {
    const { view, logger } = this.#member;
    for (const { memberId: memberID, alarm } of view.alarms.list()) {
      if (!view.members.isRemoved(memberID)) continue;
      // A request, because members of older versions keep these alarms when they apply the removal.
      const disarm = { action: AlarmRequest_AlarmAction.DEACTIVATE, memberID, alarm: alarm as AlarmType };
      this.#member.propose({ alarm: disarm }, ITSELF).catch((error: unknown) => {
        logger.debug("failed to disarm the alarm of a removed member; retrying", { error });
      });
    }
  }

  /** Sets the cluster version to that of this server, or to the target of a downgrade. */
  #keepClusterVersion(): void {
    const { clusterVersion, downgradeTarget } = this.#member.view;
    const ver = wantedClusterVersion(SERVER_VERSION, downgradeTarget);
    if (clusterVersion === "" || clusterVersion === ver) return;
    this.#member.logger.info("updating cluster version", { from: clusterVersion, to: ver });
    this.#member.propose({ clusterVersionSet: { ver } }, ITSELF).catch((error: unknown) => {
      this.#member.logger.debug("failed to set the cluster version; retrying", { error });
    });
  }
}
