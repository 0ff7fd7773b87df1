/**
 * Plans the simulation of a timeline. A check has one in two cases:
 *
 *     --scenario zone-loss.json                          the file has zones, round trips or a timeline
 *     --scenario leader-stalls --property RecoveryTime   the scenario's stall becomes a timeline of one pause
 */

import { isEqual, omit } from "es-toolkit";

import type { CheckRequest } from "#checker/model-check/check/check-request.ts";
import { withLeader } from "#checker/model-check/methods/simulation/timeline/timeline-simulator.ts";
import { isStartAllowed } from "#checker/model-check/modules/declarations/design.ts";
import { resolveScenario } from "#checker/model-check/options/setup.ts";
import { defaultLatencyMs } from "#checker/model-check/options/timeline/read-timeline.ts";
import { createUniformRoundTrips } from "#checker/model-check/options/timeline/round-trips.ts";
import {
  formatExactDuration,
  type Timeline,
} from "#checker/model-check/options/timeline/timeline.ts";
import { zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { asNodeId } from "#model/raft/ids.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { listMemberStates } from "./allowed-clusters.ts";
import { buildAskedSetup, simulationOf, type SearchLister } from "./searches.ts";

/** A timeline, and a model that has its initial state but allows no faults of its own. */
interface TimelineSetup {
  readonly timeline: Timeline;
  readonly setup: ModelSetup;
}

/** The search that estimates `RecoveryTime` if the user asks for it. */
export const requestedSimulation: SearchLister = (request) => {
  const planned = planTimeline(request);
  const search = simulationOf(request, planned?.setup ?? buildAskedSetup(request), 1);
  if (planned === null) return [search];

  const { seed = 1, effort = 1 } = request.options;
  const recordsRun = request.isLaterRow !== true;
  return [
    {
      ...search,
      scope: { kind: "timeline", timeline: planned.timeline, seed, effort, recordsRun },
    },
  ];
};

/** Returns the timeline with which a check simulates `RecoveryTime`, or null if it has none. */
export function planTimeline(request: CheckRequest): TimelineSetup | null {
  const setup = buildAskedSetup(request);
  if (request.timeline === undefined) return convertStall(setup, request.options.latency);

  // A file takes only the initial state of the scenario that it extends.
  const scenario = { ...omit(setup.scenario, ["pauseTicks"]), budgets: zeroFaultBudgets };
  return selectFirstLeaders(request, { ...request.timeline, setup: { ...setup, scenario } });
}

/** Drops the first leaders that a custom variant rules out, such as a witness. */
function selectFirstLeaders(request: CheckRequest, { timeline, setup }: TimelineSetup) {
  if (timeline.firstLeaders === undefined) return { timeline, setup };
  if (!isEqual(setup.scenario.cluster, resolveScenario(request.options.scenario!).cluster))
    throw new UsageError(
      `--set cannot change the initial state of this scenario, because each run starts in a healthy cluster. Add a fault to its timeline, such as {"crash": "follower"}.`,
    );

  const allowed = timeline.firstLeaders.filter((id) => isStartAllowed(withLeader(setup, id)));
  // If none is allowed, planning reports that the variant excludes the initial state.
  const firstLeaders = allowed.length > 0 ? allowed : timeline.firstLeaders;
  return { timeline: { ...timeline, firstLeaders }, setup: withLeader(setup, firstLeaders[0]!) };
}

/** Returns null unless the scenario has exactly one stall, of one given member. */
function convertStall(setup: ModelSetup, latencyMs = defaultLatencyMs): TimelineSetup | null {
  const { pauseTicks, ...scenario } = setup.scenario;
  const { budgets, targets, tickMs, members } = scenario;
  if (pauseTicks === undefined || budgets.partitions !== 1 || targets.length !== 1) return null;

  const target = asNodeId(targets[0]!);
  const { name, role } = listMemberStates(setup)[target - 1]!;
  const forMs = pauseTicks * tickMs;
  const description = `a pause of ${role === "leader" ? "the leader" : name} for ${formatExactDuration(forMs)}`;
  return {
    timeline: {
      zones: [],
      roundTripsMs: createUniformRoundTrips(members, [], 2 * latencyMs),
      faults: [{ kind: "pause", target: [target], atMs: 0, forMs, description }],
      writesPerSecond: 0,
    },
    setup: { ...setup, scenario: { ...scenario, budgets: { ...budgets, partitions: 0 } } },
  };
}
