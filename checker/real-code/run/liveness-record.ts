/** Defines what a run remembers about its liveness check (see liveness-check.ts), for the summary and the saved run. */

import type { RecoveryPlan } from "./schedule.ts";

/** What it took to get a leader whose write all running members apply. */
export interface RecoveryCost {
  /** The campaigns of all members, without pre-votes. */
  readonly elections: number;
  /** The ticks until that leader was elected. */
  readonly ticks: number;
}

/** What happened when one member of a healthy cluster returned from an outage. */
export interface RejoinResult extends RecoveryCost {
  readonly kind: "partition" | "followerReboot" | "leaderReboot";
  /** Whether the return forced the leader to step down. */
  readonly hasDeposed: boolean;
}

export interface RecoveryRecord {
  readonly plan: RecoveryPlan;
  /** The number of steps that the run took before the check. */
  readonly start: number;
  /** Events that are not steps, such as the start of a partition. Each happened just before the step with this ID. */
  readonly marks: { readonly step: number; readonly text: string }[];
  cost?: RecoveryCost;
  /** Set if the cluster got stuck, but `--skip` or the adapter's `limits` allow that. */
  isExcused?: true;
  /** Set if the check gave up, because after a membership change the cluster may need a member that is down. */
  isAbandoned?: true;
  incident?: RejoinResult;
}
