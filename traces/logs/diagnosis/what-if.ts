/**
 * Uses the model to predict how long a cluster takes to recover when a partitioned member rejoins,
 * both with and without each recommended action.
 */

import { mean } from "es-toolkit";

import type {
  AdviceActionKind,
  Diagnosis,
  CauseKind,
  PredictedRemedyEffect,
  ServerSettingsFromLogs,
  RecoveryTimeEstimate,
  Remedy,
} from "../../schema/explanation.ts";
import { formatDuration } from "../../util/format.ts";
import type { LogAnalysis } from "../history/analysis.ts";
import type { LogHistory } from "../history/history.ts";
import { filterElectionEventsByKind } from "../history/observations.ts";
import {
  listLoggedRemainingLeaseTicks,
  toComparableVersion,
  selectVariantForEtcdVersion,
} from "../ingest/versions.ts";
import type { CauseFinding } from "./cause.ts";

export interface RejoinRecoveryTimeQuery {
  readonly variant: string;
  readonly scenario: "rejoin";
  readonly members: 3 | 5;
  readonly electionTick: number;
  readonly tickMs: number;
  /**
   * The duration of the observed outage. The model also computes the probability of an outage at
   * least this long.
   */
  readonly outageMs: number | null;
}

/**
 * Estimates the recovery time of a rejoin, or returns null if the model cannot compute it. The
 * caller supplies this function, because `traces/` does not run searches.
 */
export type RejoinRecoveryTimeEstimator = (
  query: RejoinRecoveryTimeQuery,
) => RecoveryTimeEstimate | null;

/** The causes that the `rejoin` scenario covers. */
const rejoinCauses: readonly CauseKind[] = [
  "rejoinerWithHigherTerm",
  "staleCandidate",
  "falseLeadLivelock",
];

/**
 * Returns the queries for the cluster before and after an action, or null if the model cannot
 * represent the action.
 */
function buildQueries(
  action: AdviceActionKind,
  history: LogHistory,
  settings: ServerSettingsFromLogs,
  outageMs: number | null,
): Record<"before" | "after", RejoinRecoveryTimeQuery> | null {
  const { estimated, electionTick, heartbeatMs, tickAdvance } = settings;
  const version = history.members.find((member) => member.version !== null)?.version ?? null;
  const hasPreVoteOption = (toComparableVersion(version) ?? 0) >= 304;
  const variant = selectVariantForEtcdVersion(hasPreVoteOption ? version : "3.4", {
    preVote: action === "enablePreVote",
    tickAdvance,
  });
  if (variant === null || (action !== "upgrade" && action !== "enablePreVote")) return null;
  const after: RejoinRecoveryTimeQuery = {
    variant,
    scenario: "rejoin",
    members: history.clusterSize === 5 ? 5 : 3,
    outageMs,
    electionTick: electionTick ?? estimated?.electionTick ?? etcdDefaults.electionTick,
    tickMs: heartbeatMs ?? estimated?.heartbeatMs ?? etcdDefaults.heartbeatMs,
  };
  return {
    before: { ...after, variant: selectVariantForEtcdVersion(version, settings) ?? "etcd-3.1.4" },
    after,
  };
}

const etcdDefaults = { electionTick: 10, heartbeatMs: 100 };

/**
 * Returns the remedies for a finding. If the `rejoin` scenario covers the finding's cause, each
 * remedy that the model can represent includes the predicted recovery times with and without that
 * remedy.
 */
export function listRemedies(
  finding: CauseFinding,
  outageMs: number | null,
  history: LogHistory,
  settings: ServerSettingsFromLogs,
  model: RejoinRecoveryTimeEstimator | null,
): Remedy[] {
  return finding.advise().map(({ kind: action, message }) => {
    const queries = rejoinCauses.includes(finding.kind)
      ? buildQueries(action, history, settings, outageMs)
      : null;
    const [before, after] =
      queries === null || model === null ? [] : [model(queries.before), model(queries.after)];
    return {
      action,
      message,
      addresses: [finding.kind],
      model: before && after ? { before, after } : null,
    };
  });
}

/**
 * Predicts the effect of enabling PreVote. Returns null if the cause is not a member that rejoined
 * with a higher term, if the cluster size is unknown, if PreVote is not recommended, or if the
 * model cannot compute the recovery time.
 */
export function predictPreVoteEffect(
  { cause, actions }: Diagnosis,
  history: LogHistory,
  settings: ServerSettingsFromLogs,
  rejoinModel: RejoinRecoveryTimeEstimator | null,
): PredictedRemedyEffect | null {
  if (
    cause.kind !== "rejoinerWithHigherTerm" ||
    history.clusterSize === null ||
    !actions.some(({ kind }) => kind === "enablePreVote")
  )
    return null;
  const queries = buildQueries("enablePreVote", history, settings, null);
  const model = queries && rejoinModel?.(queries.after);
  if (model?.meanMs == null || model.maxMs === null) return null;
  const timing =
    (settings.electionMs ?? settings.estimated?.electionMs) == null
      ? " and etcd's default timeouts"
      : "";
  const message =
    "With PreVote, a partitioned member does not raise its term, so this rejoin does not cause an election. " +
    `If the member raised its term before PreVote was enabled, recovery takes ${formatDuration(model.meanMs)} on average and ` +
    `${formatDuration(model.maxMs)} in the worst case, assuming a synchronous network${timing}.`;
  return { message, model };
}

const minSamples = 3;
/**
 * The estimated heartbeat interval is rounded to a multiple of this value, because operators tend
 * to configure round values.
 */
const heartbeatStepMs = 50;

/**
 * Estimates the timing settings from the members' behavior. This is needed when the logs lack the
 * startup lines that state the settings.
 *
 * The estimate of electionTick is the largest "remaining ticks" value in any "lease is not expired"
 * log line. A candidate that is not elected campaigns again after electionTick to 2 * electionTick
 * - 1 ticks, so the mean interval between its campaigns gives the length of a tick.
 */
export function estimateTimerSettings({
  history,
  electionEvents,
}: LogAnalysis): NonNullable<ServerSettingsFromLogs["estimated"]> {
  const leases = listLoggedRemainingLeaseTicks(history.members);
  const electionTick = leases.reduce((max, ticks) => Math.max(max, ticks), 0);
  const campaigns = filterElectionEventsByKind("campaign", electionEvents).filter(
    ({ by }) => by === "timeout",
  );
  const byTerm = new Map(campaigns.map(({ member, term, event }) => [`${member} ${term}`, event]));
  const intervals = campaigns.flatMap(({ member, term, event }) => {
    const next = byTerm.get(`${member} ${term + 1}`);
    return next?.ms == null || event.ms === null || next.line.process !== event.line.process
      ? []
      : [next.ms - event.ms];
  });
  if (electionTick < 2 || Math.min(leases.length, intervals.length) < minSamples)
    return { electionTick: null, heartbeatMs: null, electionMs: null };
  const tickMs = mean(intervals) / ((3 * electionTick - 1) / 2);
  const heartbeatMs = Math.max(1, Math.round(tickMs / heartbeatStepMs)) * heartbeatStepMs;
  return { electionTick, heartbeatMs, electionMs: heartbeatMs * electionTick };
}
