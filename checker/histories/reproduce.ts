/**
 * Finds traces of the model that print the same lines as real etcd logs. Each trace covers one
 * episode, which is the period from a restart or disruption until the members agree on a leader
 * (see episodes.ts).
 */

import type { ClusterAction } from "../../model/cluster/actions.ts";
import { zeroFaultBudgets, overrideSearchConfig } from "../../model/cluster/config.ts";
import type { Scenario } from "../../model/cluster/scenarios.ts";
import type { RaftVariant } from "../../model/cluster/variants.ts";
import type { EpisodeMatchSummary, Trace } from "../../traces/format/documents.ts";
import { isJsonEqual } from "../../traces/util/json-diff.ts";
import { recordTrace } from "../../traces/format/record.ts";
import type { RecordableClusterModel, ClusterStepWithOutputs } from "../../traces/format/record.ts";
import type { LogLineToReproduce } from "./expected-lines.ts";
import { createUnreducedStateMachine, describeStepViolation } from "../analysis/concretize.ts";
import { createTransitionSystemForSetup } from "../variants/transition-system.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import { findInvariant } from "../properties/properties.ts";
import { listEpisodeLines, findMemberRestartedInEpisode } from "./episodes.ts";
import type { LogEpisode } from "./episodes.ts";
import { LogGuidedSearch, guidedSearchConfig } from "./guided-search.ts";
import type { GuidedSearchLimits, GuidedSearchNode } from "./guided-search.ts";
import { deriveEpisodeInitialState } from "./initial-state.ts";
import { EpisodeTimingConstraints } from "./timing.ts";

/**
 * The cluster's heartbeat interval (one tick) in milliseconds, and its election timeout in ticks.
 */
export type TimerSettings = Pick<Scenario, "tickMs" | "electionTick">;

/** The default maximum number of states to explore for one episode. */
export const defaultMaxStatesPerEpisode = 50_000;

/** The result of searching for an execution that prints the lines of an episode. */
export interface EpisodeReproduction {
  readonly match: Omit<EpisodeMatchSummary, "trace">;
  /**
   * An execution that prints all lines of the episode. If none was found, this is the execution
   * that prints the longest prefix of those lines.
   */
  readonly trace: Trace;
}

/** Searches for an execution of `variant` that prints an episode's lines at their timestamps. */
export function reproduceEpisode(
  episode: LogEpisode,
  variant: RaftVariant,
  timers: TimerSettings,
  limits: GuidedSearchLimits,
): EpisodeReproduction {
  const timing = new EpisodeTimingConstraints(episode, timers.tickMs);
  const search = new LogGuidedSearch(episode, variant, deriveScenario(episode, timers), timing);
  const { best, states, stopReason } = search.run(limits);

  const nodes = [best];
  const actions: ClusterAction[] = [];
  for (let link = best.previous; link !== null; link = link.node.previous) {
    nodes.unshift(link.node);
    actions.unshift(link.action);
  }
  const history = {
    matchedLines: best.matchedLines,
    toleranceMs: timing.toleranceMs,
    ...timing.solve(best.zone, nodes),
    lines: locateMatchedLines(episode, nodes),
  };
  const lines = listEpisodeLines(episode);
  const { setup, path } = findStrictestSetup(variant, best.scenario, actions);
  const electionRounds = path.filter(({ events }) =>
    events.some(({ kind }) => kind === "becameCandidate"),
  ).length;
  const summary = `the execution matches ${best.matchedLines} of the ${lines.length} election lines in the logs`;
  const trace =
    stopReason === null && electionRounds > 1
      ? recordRoundsCounterexample(setup, actions, electionRounds)
      : recordTrace(
          { ...setup, kind: "walk", property: "MatchesLogs", reason: summary },
          createUnreducedStateMachine(createTransitionSystemForSetup(setup)),
          path,
        );

  const citeLine = ({ fields, line }: LogLineToReproduce): EpisodeMatchSummary["firstLine"] => ({
    member: episode.members.find(({ id }) => id === fields["node"])?.name ?? "unknown",
    ...line.location,
    text: line.text,
  });
  const pending = episode.members.map((member, i) => member.lines?.[best.cursors[i]!]);
  const blocking = lines.find((line) => pending.includes(line));
  const restarted = findMemberRestartedInEpisode(episode);
  const [leader] = best.state.localStates
    .filter(({ up, isolated }) => up && !isolated)
    .map(({ node }) => node)
    .filter(({ role }) => role === "leader")
    .sort((a, b) => b.term - a.term);
  const electionStep = path.findLastIndex(
    ({ action, events }) =>
      action.member === leader?.id && events.some(({ kind }) => kind === "becameLeader"),
  );
  return {
    trace: { ...trace, history },
    match: {
      restarted: restarted?.name ?? null,
      membersWithoutLog: episode.members
        .filter((member) => member.lines === null)
        .map(({ name }) => name),
      firstLine: citeLine(restarted?.restartLines[0] ?? lines[0]!),
      lines: lines.length,
      matchedLines: best.matchedLines,
      blockingLine: blocking === undefined ? null : citeLine(blocking),
      tickMs: timers.tickMs,
      electionTick: timers.electionTick,
      electionRounds,
      durationMs: history.stepTimesMs[electionStep] ?? history.stepTimesMs.at(-1) ?? 0,
      leader:
        leader === undefined
          ? null
          : { member: episode.members[leader.id - 1]!.name, term: leader.term },
      states,
      stopReason,
    },
  };
}

function deriveScenario(episode: LogEpisode, { tickMs, electionTick }: TimerSettings): Scenario {
  const cluster = deriveEpisodeInitialState(episode);
  const restarted = findMemberRestartedInEpisode(episode);
  const when = restarted === undefined ? "before an election" : `after ${restarted.name} restarted`;
  return {
    name: "from-logs",
    start: "rejoin",
    description: `The state ${when}, derived from the logs.`,
    members: cluster.length,
    term: Math.max(...cluster.map(({ term }) => term)),
    electionTick,
    tickMs,
    budgets: zeroFaultBudgets,
    targets: [],
    oneEntryPerAppend: false,
    cluster,
  };
}

function locateMatchedLines({ members }: LogEpisode, nodes: readonly GuidedSearchNode[]) {
  return nodes
    .slice(1)
    .flatMap(({ cursors }, step) =>
      members
        .flatMap(({ lines }, i) => lines?.slice(nodes[step]!.cursors[i], cursors[i]) ?? [])
        .map(({ line }) => ({ step, ...line.location })),
    );
}

/**
 * Returns the setup with the smallest fault budgets and the strictest network that allows
 * `actions`, together with the steps that the actions produce in that setup.
 */
function findStrictestSetup(
  variant: RaftVariant,
  searchScenario: Scenario,
  actions: readonly ClusterAction[],
): { setup: ModelSetup; path: ClusterStepWithOutputs[] } {
  const count = (kind: ClusterAction["kind"]): number =>
    actions.filter((action) => action.kind === kind).length;
  const faulty = actions
    .filter(({ kind }) => kind === "crash" || kind === "isolate")
    .map(({ member }) => member);
  const scenario = {
    ...searchScenario,
    targets: [...new Set(faulty)],
    budgets: {
      ...zeroFaultBudgets,
      crashes: count("crash"),
      partitions: count("isolate"),
      heals: count("heal"),
      proposals: count("propose"),
      transfers: count("transfer"),
    },
  };
  for (const skew of [1, 2, "async"] as const) {
    for (const delay of ["sync", 0, 1, 2, 3, "async"] as const) {
      for (const order of ["fifo", "any"] as const) {
        const searchConfig = overrideSearchConfig(guidedSearchConfig, {
          delay,
          order,
          skew,
          loss: count("lose"),
        });
        const setup = { variant, scenario, searchConfig };
        const path = takeActions(
          createUnreducedStateMachine(createTransitionSystemForSetup(setup)),
          actions,
        );
        if (path !== null) return { setup, path };
      }
    }
  }
  throw new Error("the execution that matches the logs cannot be replayed");
}

/**
 * Applies the actions in order from the initial state. Returns the resulting steps, or null if an
 * action is not enabled.
 */
function takeActions(
  machine: RecordableClusterModel,
  actions: readonly ClusterAction[],
): ClusterStepWithOutputs[] | null {
  const path: ClusterStepWithOutputs[] = [];
  for (const action of actions) {
    const state = path.at(-1)?.after ?? machine.initial;
    const step = machine
      .successors(state)
      .find((successor) => isJsonEqual(successor.action, action));
    if (step === undefined) return null;
    path.push(step);
  }
  return path;
}

/**
 * Records an execution with `rounds` election rounds as a violation of `ElectionRounds:<rounds-1>`.
 */
function recordRoundsCounterexample(
  baseSetup: ModelSetup,
  actions: readonly ClusterAction[],
  rounds: number,
): Trace {
  // The model counts campaigns only if `maxCampaigns` is set.
  const setup = {
    ...baseSetup,
    searchConfig: overrideSearchConfig(baseSetup.searchConfig, { maxCampaigns: rounds }),
  };
  const property = findInvariant(`ElectionRounds:${rounds - 1}`)!;
  const cluster = createTransitionSystemForSetup(setup);
  const machine = createUnreducedStateMachine(cluster);
  const path = takeActions(machine, actions) ?? [];
  for (const [violatedAt, { after }] of path.entries()) {
    const reason = describeStepViolation(cluster, property, after, after);
    if (reason === null) continue;
    const header = { ...setup, kind: "counterexample", property: property.name, reason } as const;
    return { ...recordTrace(header, machine, path), violatedAt };
  }
  throw new Error(`an execution with ${rounds} election rounds does not violate ${property.name}`);
}
