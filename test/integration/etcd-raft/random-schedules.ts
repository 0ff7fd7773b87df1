/** Random schedules with membership changes, compaction and delayed application of entries. */

import { createSeededRandom } from "../../../checker/check/simulate.ts";
import type { SeededRandom } from "../../../checker/check/simulate.ts";
import { etcd34Rules } from "../../../model/cluster/variants.ts";
import type { Message } from "../../../model/raft/message.ts";
import { votersOf } from "../../../model/raft/membership.ts";
import { asIndex, noIndex, asNodeId, noNode, noTerm } from "../../../model/raft/ids.ts";
import type { NodeState } from "../../../model/raft/node.ts";
import { createNode } from "../../../model/raft/restart.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
import {
  nameDuplicatedMessage,
  canCompactLogTo,
  convertScheduleToDriverRequests,
  nameSentMessage,
  nameInitialMessage,
} from "./schedule.ts";
import type { DriverScheduleStep, ScheduleInitialState } from "./schedule.ts";

export interface DriverSchedule {
  readonly start: ScheduleInitialState;
  readonly steps: readonly DriverScheduleStep[];
  readonly rules: RaftRules;
}

/**
 * Generates a deterministic schedule that starts with one to three voters and at most one learner.
 *
 * @param hasReads - Adds ReadIndex requests, some of which reuse an id.
 */
export function generateRandomDriverSchedule(
  seed: number,
  steps: number,
  hasReads = false,
): DriverSchedule {
  const random = createSeededRandom(seed);
  const pick = <Item>(items: readonly Item[]): Item => {
    const found = items[random.below(items.length)];
    if (found === undefined) throw new Error("nothing to pick");
    return found;
  };
  const drawn: RaftRules = {
    ...etcd34Rules,
    preVote: pick([false, true]),
    checkQuorum: pick([true, true, false]),
    members: [1, 2, 3, 4, 5].slice(0, pick([3, 4, 5])).map(asNodeId),
    electionTick: pick([2, 3, 5]),
    heartbeatTick: 1,
    maxInflight: pick([256, 1, 2]),
    oneEntryPerAppend: pick([false, true]),
  };
  // The library refuses leases without check-quorum.
  const isByLease = hasReads && drawn.checkQuorum && random.below(3) === 0;
  const rules: RaftRules = isByLease ? { ...drawn, readOnly: "leaseBased" } : drawn;
  const voters = rules.members.slice(0, pick([1, 2, 3]));
  const learners = pick([[], rules.members.slice(voters.length, voters.length + 1)]);
  const base = { term: noTerm, last: noIndex, membership: { voters, learners } };
  const disk = { term: noTerm, vote: noNode, commit: noIndex, log: { base, runs: [] } };
  const timeout = (): number => rules.electionTick + random.below(rules.electionTick);
  const nodes = rules.members.map((id) => createNode(id, disk, rules, timeout()));
  const start = { name: `members, seed ${seed}`, nodes, inFlight: [] };
  const transitions: DriverScheduleStep[] = [];
  let state: ClusterState = { nodes, inFlight: [] };
  while (transitions.length < steps) {
    const name = String(transitions.length);
    const draws = [timeout(), timeout(), timeout()];
    // During half of the walk, servers apply committed entries in only one step out of eight.
    const holds = random.below(8) < (Math.floor(transitions.length / 40) % 2 === 0 ? 1 : 7);
    const common = { name, draws, ...(holds ? { hold: true } : {}) };
    const reads = hasReads && random.below(6) === 0;
    const transition = reads
      ? pickRead(rules, common, random)
      : pickStep(state, common, rules, random);
    if (transition === null) continue;
    transitions.push(transition);
    state = applyStep(state, transition, rules);
  }
  return { start, steps: transitions, rules };
}

const pickRead = (
  { members }: RaftRules,
  common: { readonly name: string; readonly draws: readonly number[]; readonly hold?: boolean },
  random: SeededRandom,
): DriverScheduleStep => ({
  ...common,
  type: "readIndex",
  node: asNodeId(1 + random.below(members.length)),
  context: "abcdef".charAt(random.below(6)),
});

interface ClusterState {
  readonly nodes: readonly NodeState[];
  readonly inFlight: readonly { readonly name: string; readonly message: Message }[];
}

/** Picks a random step, mostly a tick or a delivery. Returns null if it is not enabled. */
function pickStep(
  { nodes, inFlight: flying }: ClusterState,
  common: { readonly name: string; readonly draws: readonly number[]; readonly hold?: boolean },
  rules: RaftRules,
  random: SeededRandom,
): DriverScheduleStep | null {
  const node = nodes[random.below(nodes.length)];
  const leader = nodes.find(({ role }) => role === "leader") ?? node;
  const sent = flying[random.below(Math.min(flying.length, 4))];
  if (node === undefined || leader === undefined) return null;
  const other = asNodeId(1 + random.below(nodes.length));
  const { name } = common;
  const waiting = leader.progress.find(({ state }) => state === "snapshot");
  if (waiting !== undefined && random.below(8) === 0) {
    const reject = random.below(2) === 0;
    return { ...common, type: "reportSnapshot", node: leader.id, of: waiting.id, reject };
  }
  const chance = random.below(100);
  if (chance < 62)
    return sent === undefined ? null : { ...common, type: "deliver", message: sent.name };
  if (chance < 66) return sent === undefined ? null : { name, type: "drop", message: sent.name };
  if (chance < 83) return { ...common, type: "tick", node: node.id };
  if (chance < 87) return { ...common, type: "propose", node: leader.id };
  if (chance < 93) {
    const kinds = ["addVoter", "addVoter", "addLearner", "remove"] as const;
    const kind = kinds[random.below(kinds.length)] ?? "remove";
    // Without voters the library panics.
    const isLastVoter = votersOf(leader, rules).every((id) => id === other);
    if (isLastVoter && kind !== "addVoter") return null;
    return { ...common, type: "proposeChange", node: leader.id, change: { kind, member: other } };
  }
  if (chance < 96) {
    const to = asIndex(node.log.base.last + 1 + random.below(4));
    return canCompactLogTo(node, to) ? { name, type: "compact", node: node.id, to } : null;
  }
  if (chance < 97)
    return sent === undefined ? null : { name, type: "duplicate", message: sent.name };
  if (chance < 98) return { ...common, type: "transferLeader", node: leader.id, to: other };
  return { ...common, type: "restart", node: node.id, advance: random.below(rules.electionTick) };
}

/** Returns the state after one step. */
function applyStep(
  { nodes, inFlight: flying }: ClusterState,
  transition: DriverScheduleStep,
  rules: RaftRules,
): ClusterState {
  const inFlight = flying.map(({ message }) => message);
  const named =
    "message" in transition ? flying.findIndex(({ name }) => name === transition.message) : -1;
  const own: DriverScheduleStep =
    "message" in transition ? { ...transition, message: nameInitialMessage(named) } : transition;
  const made = convertScheduleToDriverRequests({ name: "", nodes, inFlight }, [own], rules);
  const next = made.after[0];
  if (transition.type === "duplicate") {
    const { message } = flying[named] ?? { message: null };
    const copies =
      message === null ? [] : [{ name: nameDuplicatedMessage(transition.name), message }];
    return { nodes, inFlight: [...flying, ...copies] };
  }
  return {
    nodes: nodes.map((node) => (next?.id === node.id ? next : node)),
    inFlight: [
      ...flying.filter((_, at) => at !== named),
      ...made.sent.map((message, at) => ({ name: nameSentMessage(transition.name, at), message })),
    ],
  };
}
