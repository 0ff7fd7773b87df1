/**
 * Generates random schedules with membership changes, compaction and delayed application of
 * entries.
 */

import { createSeededRandom } from "../../support/random-walks.ts";
import type { SeededRandom } from "../../support/random-walks.ts";
import { etcd3_4RaftRules } from "../../../model/cluster/variants.ts";
import type { Message } from "../../../model/raft/message.ts";
import { votersOf } from "../../../model/raft/membership.ts";
import { asLogIndex, noIndex, asNodeId, noNode, noTerm } from "../../../model/raft/ids.ts";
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
import type { DriverScheduleStep, DriverInitialClusterState } from "./schedule.ts";

/** An initial cluster state and the steps to run on both the model and etcd's library. */
export interface DriverSchedule {
  readonly start: DriverInitialClusterState;
  readonly steps: readonly DriverScheduleStep[];
  readonly rules: RaftRules;
}

/**
 * Generates a deterministic schedule that starts with one to three voters and at most one learner.
 *
 * @param hasReads - Adds ReadIndex requests, some of which reuse a request ID.
 */
export function generateRandomDriverSchedule(
  seed: number,
  length: number,
  hasReads = false,
): DriverSchedule {
  const random = createSeededRandom(seed);
  const pick = <Item>(items: readonly Item[]): Item => {
    return items[random.below(items.length)]!;
  };
  const baseRules: RaftRules = {
    ...etcd3_4RaftRules,
    preVote: pick([false, true]),
    checkQuorum: pick([true, true, false]),
    members: [1, 2, 3, 4, 5].slice(0, pick([3, 4, 5])).map(asNodeId),
    electionTick: pick([2, 3, 5]),
    heartbeatTick: 1,
    maxInflight: pick([256, 1, 2]),
    oneEntryPerAppend: pick([false, true]),
  };
  // The library rejects lease-based reads without CheckQuorum.
  const isLeaseBased = hasReads && baseRules.checkQuorum && random.below(3) === 0;
  const rules: RaftRules = isLeaseBased ? { ...baseRules, readOnly: "leaseBased" } : baseRules;
  const voters = rules.members.slice(0, pick([1, 2, 3]));
  const learners = pick([[], rules.members.slice(voters.length, voters.length + 1)]);
  const base = { term: noTerm, last: noIndex, membership: { voters, learners } };
  const disk = { term: noTerm, vote: noNode, commit: noIndex, log: { base, runs: [] } };
  const timeout = (): number => rules.electionTick + random.below(rules.electionTick);
  const nodes = rules.members.map((id) => createNode(id, disk, rules, timeout()));
  const start = { name: `members, seed ${seed}`, nodes, inFlight: [] };
  const steps: DriverScheduleStep[] = [];
  let state: ClusterState = { nodes, inFlight: [] };
  while (steps.length < length) {
    const name = String(steps.length);
    const draws = [timeout(), timeout(), timeout()];
    // Defer applying committed entries with probability 1/8 or 7/8, switching every 40 steps.
    const defersApply = random.below(8) < (Math.floor(steps.length / 40) % 2 === 0 ? 1 : 7);
    const common = { name, draws, ...(defersApply ? { hold: true } : {}) };
    const reads = hasReads && random.below(6) === 0;
    const step = reads ? pickRead(rules, common, random) : pickStep(state, common, rules, random);
    if (step === null) continue;
    steps.push(step);
    state = applyStep(state, step, rules);
  }
  return { start, steps, rules };
}

interface CommonStepFields {
  readonly name: string;
  readonly draws: readonly number[];
  readonly hold?: boolean;
}

const pickRead = (
  { members }: RaftRules,
  common: CommonStepFields,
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
  { nodes, inFlight }: ClusterState,
  common: CommonStepFields,
  rules: RaftRules,
  random: SeededRandom,
): DriverScheduleStep | null {
  const node = nodes[random.below(nodes.length)]!;
  const leader = nodes.find(({ role }) => role === "leader") ?? node;
  const sent = inFlight[random.below(Math.min(inFlight.length, 4))];
  const target = asNodeId(1 + random.below(nodes.length));
  const { name } = common;
  const snapshotReceiver = leader.progress.find(({ state }) => state === "snapshot");
  if (snapshotReceiver !== undefined && random.below(8) === 0) {
    const reject = random.below(2) === 0;
    return { ...common, type: "reportSnapshot", node: leader.id, of: snapshotReceiver.id, reject };
  }
  const chance = random.below(100);
  if (chance < 62)
    return sent === undefined ? null : { ...common, type: "deliver", message: sent.name };
  if (chance < 66) return sent === undefined ? null : { name, type: "drop", message: sent.name };
  if (chance < 83) return { ...common, type: "tick", node: node.id };
  if (chance < 87) return { ...common, type: "propose", node: leader.id };
  if (chance < 93) {
    const kinds = ["addVoter", "addVoter", "addLearner", "remove"] as const;
    const kind = kinds[random.below(kinds.length)]!;
    // The library panics if no voter is left, so never remove or demote the last one.
    const isLastVoter = votersOf(leader, rules).every((id) => id === target);
    if (isLastVoter && kind !== "addVoter") return null;
    return { ...common, type: "proposeChange", node: leader.id, change: { kind, member: target } };
  }
  if (chance < 96) {
    const to = asLogIndex(node.log.base.last + 1 + random.below(4));
    return canCompactLogTo(node, to) ? { name, type: "compact", node: node.id, to } : null;
  }
  if (chance < 97)
    return sent === undefined ? null : { name, type: "duplicate", message: sent.name };
  if (chance < 98) return { ...common, type: "transferLeader", node: leader.id, to: target };
  return { ...common, type: "restart", node: node.id, advance: random.below(rules.electionTick) };
}

/** Returns the state of the model after one step. */
function applyStep(
  { nodes, inFlight }: ClusterState,
  step: DriverScheduleStep,
  rules: RaftRules,
): ClusterState {
  const position = "message" in step ? inFlight.findIndex(({ name }) => name === step.message) : -1;
  if (step.type === "duplicate") {
    const copy = { name: nameDuplicatedMessage(step.name), message: inFlight[position]!.message };
    return { nodes, inFlight: [...inFlight, copy] };
  }
  const { lastNode, lastSent } = convertScheduleToDriverRequests(
    { name: "", nodes, inFlight: inFlight.map(({ message }) => message) },
    ["message" in step ? { ...step, message: nameInitialMessage(position) } : step],
    rules,
  );
  return {
    nodes: nodes.map((node) => (lastNode?.id === node.id ? lastNode : node)),
    inFlight: [
      ...inFlight.filter((_, i) => i !== position),
      ...lastSent.map((message, i) => ({ name: nameSentMessage(step.name, i), message })),
    ],
  };
}
