/**
 * A cluster in which every timeout is drawn where etcd draws it: at the start and at each reset. It
 * has its own scheduler and runs the rules directly, and shares nothing with the chains under test.
 */

import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import type { RaftStepResult } from "../../../model/raft/inputs.ts";
import type { Message } from "../../../model/raft/message.ts";
import type { NodeState } from "../../../model/raft/node.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
import type { InputWithoutTimeoutDraws } from "../../../model/raft/inputs.ts";
import { stepNode } from "../../../model/raft/step.ts";

/** Gives the next timeout, from electionTick … 2·electionTick − 1. */
export type DrawTimeout = () => number;

export interface EventCounts {
  readonly campaigns: number;
  readonly stepDowns: number;
  readonly elections: number;
}

export interface EagerTimeoutCluster {
  readonly nodes: readonly NodeState[];
  readonly happened: EventCounts;
}

const nothing: EventCounts = { campaigns: 0, stepDowns: 0, elections: 0 };

/** The start of a cluster with timeouts drawn, and the ticks that a restarted member is owed. */
export function startEagerTimeoutCluster(
  { initial: [{ localStates }], rules }: ClusterTransitionSystem,
  draw: DrawTimeout,
): EagerTimeoutCluster {
  const drawn = localStates.map(({ node }) => ({ ...node, timeout: draw(), timeoutOpen: false }));
  const owing = localStates.flatMap(({ pendingAdvanceTicks }, processIndex) =>
    Array.from({ length: pendingAdvanceTicks }, () => processIndex),
  );
  return owing.reduce<EagerTimeoutCluster>(
    (cluster, processIndex) => eagerTurn(cluster, processIndex, rules, draw),
    {
      nodes: drawn,
      happened: nothing,
    },
  );
}

/** Every member ticks, in this order, and everything is delivered after each. */
export const runEagerTimeoutRound = (
  nodes: readonly NodeState[],
  order: readonly number[],
  rules: RaftRules,
  draw: DrawTimeout,
): EagerTimeoutCluster =>
  order.reduce<EagerTimeoutCluster>(
    (cluster, processIndex) => eagerTurn(cluster, processIndex, rules, draw),
    {
      nodes,
      happened: nothing,
    },
  );

function eagerTurn(
  start: EagerTimeoutCluster,
  processIndex: number,
  rules: RaftRules,
  draw: DrawTimeout,
): EagerTimeoutCluster {
  const nodes = [...start.nodes];
  let happened = start.happened;
  const queue: Message[] = [];
  const run = (at: number, input: InputWithoutTimeoutDraws): void => {
    const node = nodes[at];
    if (node === undefined) throw new Error(`there is no member at ${at}`);
    const taken = drawnStep(node, input, rules, draw);
    nodes[at] = taken.node;
    queue.push(...taken.sent);
    happened = after(happened, node, taken);
  };
  run(processIndex, { kind: "tick", fires: false });
  for (let message = queue.shift(); message !== undefined; message = queue.shift()) {
    run(message.to - 1, { kind: "deliver", message });
  }
  return { nodes, happened };
}

/** The step says how many timeouts it draws; then they are drawn. */
function drawnStep(
  node: NodeState,
  input: InputWithoutTimeoutDraws,
  rules: RaftRules,
  draw: DrawTimeout,
): RaftStepResult {
  const { drawn } = stepNode(node, { ...input, draws: [] }, rules);
  const draws = Array.from({ length: drawn }, draw);
  return stepNode(node, { ...input, draws }, rules);
}

function after(
  happened: EventCounts,
  before: NodeState,
  { node, events }: RaftStepResult,
): EventCounts {
  const count = (kind: string): number => events.filter((event) => event.kind === kind).length;
  const steppedDown = before.role === "leader" && node.role !== "leader";
  const isDeposed = steppedDown && count("quorumNotActive") === 0;
  return {
    campaigns: happened.campaigns + count("becameCandidate"),
    stepDowns: happened.stepDowns + (isDeposed ? 1 : 0),
    elections: happened.elections + count("becameLeader"),
  };
}

/** Every way in which `run` can draw, each with its probability; all draws are independent. */
export function enumerateTimeoutDraws<Result>(
  electionTick: number,
  run: (draw: DrawTimeout) => Result,
): readonly { readonly result: Result; readonly probability: number }[] {
  const found: { result: Result; probability: number }[] = [];
  let chosen: number[] | null = [];
  while (chosen !== null) {
    const choices: number[] = chosen;
    let used = 0;
    const result = run(() => {
      if (used === choices.length) choices.push(0);
      used += 1;
      return electionTick + (choices[used - 1] ?? 0);
    });
    found.push({ result, probability: electionTick ** -used });
    chosen = nextChoices(choices, electionTick);
  }
  return found;
}

/** The next list of choices in their order, or null after the last. */
function nextChoices(choices: readonly number[], kinds: number): number[] | null {
  const at = choices.findLastIndex((choice) => choice < kinds - 1);
  return at === -1 ? null : [...choices.slice(0, at), (choices[at] ?? 0) + 1];
}

/** Pseudo-random numbers from 0 up to 1, the same for the same seed (mulberry32). */
export function seeded(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}
