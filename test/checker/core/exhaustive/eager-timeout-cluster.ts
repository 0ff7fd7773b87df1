/**
 * A reference cluster that draws election timeouts at the same points as etcd: at startup and at
 * every timer reset. It has a separate scheduler and calls the protocol rules directly, so it
 * shares no code with the steps under test.
 */

import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { RaftStepResult, InputWithoutTimeoutDraws } from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";

/** Returns the next election timeout, in [electionTick, 2 * electionTick). */
export type DrawTimeout = () => number;

interface EventCounts {
  readonly campaigns: number;
  readonly stepDowns: number;
  readonly elections: number;
}

/** The nodes of the reference cluster, and the events counted while reaching that state. */
export interface UpfrontTimeoutCluster {
  readonly nodes: readonly NodeState[];
  readonly counts: EventCounts;
}

const noEvents: EventCounts = { campaigns: 0, stepDowns: 0, elections: 0 };

/** Draws the initial timeouts and fast-forwards the election ticks of restarted members. */
export function startUpfrontTimeoutCluster(
  { initial: [{ localStates }], rules }: ClusterTransitionSystem,
  draw: DrawTimeout,
): UpfrontTimeoutCluster {
  const drawn = localStates.map(({ node }) => ({ ...node, timeout: draw(), timeoutOpen: false }));
  const advancedTicks = localStates.flatMap(({ pendingAdvanceTicks }, processIndex) =>
    Array.from({ length: pendingAdvanceTicks }, () => processIndex),
  );
  return advancedTicks.reduce<UpfrontTimeoutCluster>(
    (cluster, processIndex) => tickAndDeliver(cluster, processIndex, rules, draw),
    {
      nodes: drawn,
      counts: noEvents,
    },
  );
}

/** Ticks every member in the given order, and delivers all messages after each tick. */
export const tickAllWithUpfrontTimeouts = (
  nodes: readonly NodeState[],
  order: readonly number[],
  rules: RaftRules,
  draw: DrawTimeout,
): UpfrontTimeoutCluster =>
  order.reduce<UpfrontTimeoutCluster>(
    (cluster, processIndex) => tickAndDeliver(cluster, processIndex, rules, draw),
    {
      nodes,
      counts: noEvents,
    },
  );

function tickAndDeliver(
  start: UpfrontTimeoutCluster,
  processIndex: number,
  rules: RaftRules,
  draw: DrawTimeout,
): UpfrontTimeoutCluster {
  const nodes = [...start.nodes];
  let counts = start.counts;
  const queue: Message[] = [];
  const run = (index: number, input: InputWithoutTimeoutDraws): void => {
    const node = nodes[index];
    if (node === undefined) throw new Error(`process ${index} does not exist`);
    const result = stepWithDraws(node, input, rules, draw);
    nodes[index] = result.node;
    queue.push(...result.sent);
    counts = addEvents(counts, node, result);
  };
  run(processIndex, { kind: "tick", fires: false });
  for (let message = queue.shift(); message !== undefined; message = queue.shift()) {
    run(message.to - 1, { kind: "deliver", message });
  }
  return { nodes, counts };
}

/** Runs a step once to learn how many timeouts it needs, and again with that many draws. */
function stepWithDraws(
  node: NodeState,
  input: InputWithoutTimeoutDraws,
  rules: RaftRules,
  draw: DrawTimeout,
): RaftStepResult {
  const withoutDraws = stepNodeUnfrozen(node, { ...input, draws: [] }, rules);
  if (withoutDraws.drawn === 0) return withoutDraws;
  const draws = Array.from({ length: withoutDraws.drawn }, draw);
  return stepNodeUnfrozen(node, { ...input, draws }, rules);
}

function addEvents(
  counts: EventCounts,
  before: NodeState,
  { node, events }: RaftStepResult,
): EventCounts {
  const count = (kind: string): number => events.filter((event) => event.kind === kind).length;
  const steppedDown = before.role === "leader" && node.role !== "leader";
  const isDeposed = steppedDown && count("quorumNotActive") === 0;
  return {
    campaigns: counts.campaigns + count("becameCandidate"),
    stepDowns: counts.stepDowns + (isDeposed ? 1 : 0),
    elections: counts.elections + count("becameLeader"),
  };
}

/**
 * Calls `run` once for every possible sequence of draws, and returns each result with its
 * probability.
 */
export function enumerateTimeoutDraws<Result>(
  electionTick: number,
  run: (draw: DrawTimeout) => Result,
): readonly { readonly result: Result; readonly probability: number }[] {
  const outcomes: { result: Result; probability: number }[] = [];
  let prefix: number[] | null = [];
  while (prefix !== null) {
    const choices: number[] = prefix;
    let used = 0;
    const result = run(() => {
      if (used === choices.length) choices.push(0);
      used += 1;
      return electionTick + choices[used - 1]!;
    });
    outcomes.push({ result, probability: electionTick ** -used });
    prefix = nextChoices(choices, electionTick);
  }
  return outcomes;
}

/** Returns the next sequence of choices in lexicographic order, or null after the last. */
function nextChoices(choices: readonly number[], optionCount: number): number[] | null {
  const index = choices.findLastIndex((choice) => choice < optionCount - 1);
  return index === -1 ? null : [...choices.slice(0, index), choices[index]! + 1];
}
