/**
 * Lists the mitigations of an outage: the changes that an operator could have made. Each is a model
 * that starts in the state in which the outage began:
 *
 *     etcd 3.1.4, as it was
 *     etcd 3.1.4 with default timers
 *     PreVote, added as the outage began
 *
 * They apply to two kinds of outage: a member forced the leader to step down, or the leader fell silent
 * and the others replaced it. No setting helps with the other kinds, in which too few members ran or
 * the change of leader was planned.
 */

import type { Analysis } from "#checker/analysis/incident/explain/analysis.ts";
import { selectFacts } from "#checker/analysis/incident/explain/facts.ts";
import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import { indexSteps, type Match } from "#checker/analysis/incident/explain/match.ts";
import { findVariant, type Model } from "#checker/analysis/incident/explain/models.ts";
import type { ExplainedOutage } from "#checker/analysis/incident/explain/outages.ts";
import { findSlowRoundTrips } from "#checker/analysis/incident/explain/round-trips.ts";
import {
  dropSegmentStart,
  listSegmentLines,
  type SegmentLine,
} from "#checker/analysis/incident/reproduction/segments.ts";
import { deriveScenario } from "#checker/analysis/incident/reproduction/reproduce.ts";
import type { Mitigation } from "#checker/analysis/incident/types.ts";
import { builtInScenarios } from "#model/cluster/scenarios/catalog.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { findBorrowedRules } from "#model/cluster/variants/borrowed-rules.ts";
import { noNode } from "#model/raft/ids.ts";
import { defaultElectionMs, defaultTickMs } from "#checker/analysis/logs/history/timers.ts";

/** Lists the mitigations that apply, after the cluster as it was. The list is empty if none does. */
export function listMitigations({ outage, settings, logs }: Analysis, match: Match): Mitigation[] {
  // The model cannot represent members with different heartbeat intervals.
  const heartbeats = new Set(settings.processes.flatMap((each) => each.settings.heartbeatMs ?? []));
  if (outage === null || heartbeats.size > 1 || logs.history.reset !== null) return [];
  const scenario = findScenario(outage, match);
  if (scenario === null) return [];

  const { server, variant } = match.model;
  const release = `etcd ${server.version}`;
  const label = settings.isVersionStated
    ? `${release}, as it was`
    : `${release} (assumed), unchanged`;
  const mitigations: Mitigation[] = [{ id: "none", label, variant, scenario }];

  const hasLongTimers = scenario.tickMs * scenario.electionTick > defaultElectionMs;
  if (hasLongTimers && hasEqualTimers(scenario) && !needsLongTimers(outage, logs))
    mitigations.push({
      id: "timers",
      label: `${release} with default timers`,
      variant,
      scenario: { ...scenario, ...defaultTimers },
    });
  if (outage.cause.kind === "disruption" && !variant.rules.preVote)
    mitigations.push(...listPreVoteMitigations(match.model, scenario));
  return mitigations.length > 1 ? mitigations : [];
}

const defaultTimers = { tickMs: defaultTickMs, electionTick: defaultElectionMs / defaultTickMs };

/**
 * Tests whether the logs show a stall or a latency that etcd's default timers would not tolerate. The
 * simulation has neither, so it would make those timers look helpful.
 */
function needsLongTimers(outage: ExplainedOutage, logs: Logs): boolean {
  if (findSlowRoundTrips(outage, logs, defaultElectionMs / 2) !== null) return true;

  const { history, listFacts } = logs;
  const unattributed = history.unattributed.flatMap(({ event }) =>
    event.kind === "stalled" ? event : [],
  );
  return [...listFacts("stalled"), ...unattributed].some(
    ({ durationMs }) => durationMs >= defaultElectionMs / 2,
  );
}

const hasEqualTimers = ({ memberOverrides = {} }: Scenario): boolean =>
  Object.values(memberOverrides).every(({ electionTick }) => electionTick === undefined);

/** PreVote must not get the credit for another change, so an upgrade that it needs has a row of its own. */
function listPreVoteMitigations(
  { server, variant: original }: Model,
  scenario: Scenario,
): Mitigation[] {
  const mitigations: Mitigation[] = [];
  // No server before 3.4 can enable PreVote. Only those releases word their logs as 3.1 does.
  const needsUpgrade = original.rules.wording === "3.1";
  const upgraded = needsUpgrade ? { ...server, version: "3.4", preVote: false } : server;
  if (needsUpgrade)
    mitigations.push({
      id: "upgrade",
      label: "etcd 3.4 without PreVote",
      variant: findVariant(upgraded),
      scenario,
    });

  // A member's overrides stay. They can only turn PreVote on, since the variant had it off.
  const variant = findVariant({ ...upgraded, preVote: true });
  mitigations.push({
    id: "prevote",
    label: "PreVote, added as the outage began",
    variant,
    scenario,
  });
  if (hasEqualTimers(scenario))
    mitigations.push({
      id: "prevention",
      label: "PreVote, enabled all along",
      variant,
      scenario: startBeforeFault(scenario),
    });
  return mitigations;
}

/** Returns a healthy cluster in which one member is partitioned, may reboot, and returns. */
function startBeforeFault({ members, tickMs, electionTick }: Scenario): Scenario {
  const partition = builtInScenarios.find(({ name }) => name === "partition")!;
  return { ...partition, members, tickMs, electionTick };
}

function findScenario(outage: ExplainedOutage, match: Match): Scenario | null {
  if (outage.cause.kind === "disruption") return findStart(outage, match);
  if (!isReplacementOfSilentLeader(outage)) return null;
  const start = findStart(outage, match);
  return start && stopLeader(start);
}

/**
 * Returns the state before the step in which the trace prints the outage's first fact. A state from the
 * middle of that step would give a plausible table about a cluster that never existed. Returns null if the
 * lines up to there do not show the leader that was lost, or if the model lacks that release's rules for it.
 */
function findStart(
  { first, formerLeader }: ExplainedOutage,
  { trace, segment, model }: Match,
): Scenario | null {
  const findStep = indexSteps(trace);
  const firstStep = findStep(first.source.line.location);
  if (firstStep === undefined) return null;

  const isKept = ({ line }: SegmentLine) => (findStep(line.location) ?? Infinity) >= firstStep;
  const { position } = listSegmentLines(segment).find(isKept)!;
  const scenario = deriveScenario(dropSegmentStart(segment, position), model);
  if (findBorrowedRules({ variant: model.variant, scenario }) !== null) return null;
  const leader = scenario.cluster!.find(({ role }) => role === "leader");
  return leader?.name === formerLeader ? scenario : null;
}

/** Tests whether the followers timed out and elected another, with nothing else happening meanwhile. */
const isReplacementOfSilentLeader = ({
  cause,
  last,
  facts,
  formerLeader,
}: ExplainedOutage): boolean =>
  cause.kind === "timeout" &&
  last.kind === "elected" &&
  last.member !== formerLeader &&
  selectFacts(facts, "started", "exited", "failed", "stalled").length === 0;

function stopLeader(scenario: Scenario): Scenario {
  const down = { condition: "down", role: "follower", lead: noNode } as const;
  const cluster = scenario.cluster!.map((each) =>
    each.role === "leader" ? { ...each, ...down } : each,
  );
  return { ...scenario, cluster };
}
