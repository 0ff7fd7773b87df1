/**
 * Notices that a module needs an `init`.
 *
 * Suppose that a leader resigns when a countdown in `own` reaches 0, and that winning an election starts
 * the countdown. Without `init`, a scenario's leader would begin with the declared 0 and resign at once,
 * and the check would report a violation that the module cannot have.
 *
 * So a trial run boots a cluster and lets it elect a leader. It then resets `own` in a copy of that cluster,
 * and puts both through the same events. If they act differently, the check answers UNKNOWN.
 *
 * The trial can only raise that doubt: none of its states reaches a search. It can also miss a difference,
 * since it has no reads, no rival candidate and no membership change.
 */

import { isEqual, range } from "es-toolkit";

import { runWithoutClocksOrRandomness } from "#checker/core/properties/purity.ts";
import { findLoadedModule } from "#checker/core/variant-steps/loaded-module.ts";
import {
  UnsupportedModuleError,
  type ConcreteTimeoutStepFunction,
} from "#checker/core/variant-steps/step-call.ts";
import { listDrawnNodes } from "#model/cluster/open-timeouts.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { maxDraws } from "#model/cluster/step-cache.ts";
import type { ModuleStart } from "#model/cluster/variant-modules.ts";
import { noIndex, noNode, noTerm, type NodeId } from "#model/raft/ids.ts";
import { withTimeoutDraws, type InputWithoutTimeoutDraws } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import { createNode, type PersistentState } from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { runUnrecorded } from "./coverage.ts";

/** The nodes of all members, in the order of their IDs. */
type Nodes = readonly NodeState[];

/** One input for one member. */
interface Move {
  readonly member: NodeId;
  readonly input: InputWithoutTimeoutDraws;
}

/** Something that happens to a cluster. A member that is `down` takes no step meanwhile. */
interface Experiment {
  readonly moves: readonly Move[];
  readonly down?: NodeId;
}

/** Leaves time for a module whose timeouts are longer than etcd's, or that needs several campaigns. */
const timeoutsToElect = 6;

/** Ends an exchange of messages that would go on forever. */
const maxMessagesPerMove = 200;

const emptyDisk: PersistentState = {
  term: noTerm,
  vote: noNode,
  commit: noIndex,
  log: { base: { term: noTerm, last: noIndex }, runs: [] },
};

/** The results of `needsInit`, by the JSON of the rules. Those include the module's hash. */
const answersByRules = new Map<string, boolean>();

/** Throws `UnsupportedModuleError` if a setup's module has no `init`, and evidently needs one. */
export function assertHasInitIfNeeded(setup: ModelSetup): void {
  const module = findLoadedModule(setup.variant.rules.module);
  if (module?.start === undefined || module.design.hasInit) return;

  const { start, steps } = module;
  const rules = resolveSetupRules(setup);
  const key = JSON.stringify(rules);
  if (!answersByRules.has(key)) {
    const trial = () => needsInit(steps.unchecked, start, rules);
    answersByRules.set(
      key,
      runUnrecorded(() => runWithoutClocksOrRandomness(trial)),
    );
  }
  if (answersByRules.get(key)) throw new UnsupportedModuleError("needsInit");
}

/** Tests whether a healthy cluster evidently differs from one that begins as `start` says. */
function needsInit(
  step: ConcreteTimeoutStepFunction,
  start: ModuleStart,
  rules: RaftRules,
): boolean {
  const healthy = bootCluster(step, rules);
  const leader = healthy?.find(({ role }) => role === "leader");
  if (healthy === null || leader === undefined) return false;

  // A node without `own` has the declared one.
  const reset = healthy.map(({ own, ...node }) => node);
  const followers = reset.filter(({ id }) => id !== leader.id);
  if (followers.some((node) => !canBeginWithItsTimeout(node, start, rules))) return true;

  // The two clusters are equal then. To go on would only run code that may hang, before a search has
  // had the chance to find a counterexample without it.
  if (healthy.every(({ own = {} }) => Object.keys(own).length === 0)) return false;

  const experiments: Experiment[] = [
    { moves: waitForTimeouts(1, rules) },
    { moves: [{ member: leader.id, input: { kind: "propose" } }] },
    { moves: waitForTimeouts(3, rules), down: leader.id },
    { moves: restartAll(rules) },
  ];
  return experiments.some(
    (each) => !isEqual(observe(healthy, each, step, rules), observe(reset, each, step, rules)),
  );
}

/** Starts a cluster on empty disks, and lets it settle. Returns null if a step throws or panics. */
function bootCluster(step: ConcreteTimeoutStepFunction, rules: RaftRules): Nodes | null {
  const empty = rules.members.map((id) => createNode(id, emptyDisk, rules, selectDraw(id, rules)));
  const moves = [...restartAll(rules), ...waitForTimeouts(timeoutsToElect, rules)];
  return run(empty, { moves }, step, rules)?.at(-1) ?? null;
}

/** Tests whether the timeout that a running follower has is among those with which it would begin. */
function canBeginWithItsTimeout(node: NodeState, start: ModuleStart, rules: RaftRules): boolean {
  const possibleNodes = listDrawnNodes(start.prepare(node, rules), rules.electionTick);
  return possibleNodes.some(({ timeout }) => timeout === node.timeout);
}

/** Returns what an observer sees of each member after each move, or undefined if the run fails. */
function observe(
  nodes: Nodes,
  experiment: Experiment,
  step: ConcreteTimeoutStepFunction,
  rules: RaftRules,
) {
  const states = run(nodes, experiment, step, rules);
  return states?.flat().map(({ role, term, vote, commit }) => ({ role, term, vote, commit }));
}

/**
 * Returns the nodes after each move. Returns null if a step throws, panics or returns nonsense: it is for
 * a search to report that, with a trace.
 */
function run(
  initial: Nodes,
  { moves, down }: Experiment,
  step: ConcreteTimeoutStepFunction,
  rules: RaftRules,
): Nodes[] | null {
  const states: Nodes[] = [];
  try {
    for (const move of moves)
      states.push(applyMove(states.at(-1) ?? initial, move, down, step, rules));
  } catch {
    return null;
  }
  return states;
}

/** Applies a move, and delivers all messages that follow from it. Throws if a member panics. */
function applyMove(
  before: Nodes,
  move: Move,
  down: NodeId | undefined,
  step: ConcreteTimeoutStepFunction,
  rules: RaftRules,
): Nodes {
  const nodes = [...before];
  const queue = [move];
  for (const { member, input } of queue) {
    if (queue.length > maxMessagesPerMove) break;
    if (member === down) continue;

    const draws = range(maxDraws).fill(selectDraw(member, rules));
    const { node, sent, panic } = step(nodes[member - 1]!, withTimeoutDraws(input, draws), rules);
    if (panic !== null) throw new Error(panic);

    nodes[member - 1] = node;
    for (const message of sent)
      queue.push({ member: message.to, input: { kind: "deliver", message } });
  }
  return nodes;
}

/** Gives the members different timeouts as far as the range allows, so that they do not split the vote. */
const selectDraw = (id: NodeId, { electionTick }: RaftRules): number =>
  electionTick + Math.min(id - 1, electionTick - 1);

const restartAll = ({ members }: RaftRules): Move[] =>
  members.map((member) => ({ member, input: { kind: "restart", advance: 0 } }));

/** Lets all members tick in turn, for `count` times the shortest election timeout. */
function waitForTimeouts(count: number, { members, electionTick }: RaftRules): Move[] {
  const round = members.map((member): Move => ({ member, input: { kind: "tick", fires: false } }));
  return range(count * electionTick).flatMap(() => round);
}
