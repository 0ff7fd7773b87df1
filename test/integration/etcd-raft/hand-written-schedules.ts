/**
 * Hand-written schedules (sequences of ticks, proposals and deliveries) that are run on both the
 * model and the etcd raft library. They cover behavior that random schedules do not reach. Each
 * step has a name, and "name.N" refers to the Nth message that the step sent, counting from 0.
 */

import { etcd3_4RaftRules } from "../../../model/cluster/variants.ts";
import { asLogIndex, asNodeId, noNode, asTerm } from "../../../model/raft/ids.ts";
import type { RaftLog } from "../../../model/raft/node.ts";
import { createNode } from "../../../model/raft/restart.ts";
import { mergeEntryRuns, lastTerm } from "../../../model/raft/log.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
import type { DriverSchedule } from "./random-schedules.ts";
import type { DriverScheduleStep } from "./schedule.ts";

const draws = [5, 5, 5];
const ticks = (name: string, count: number): readonly DriverScheduleStep[] =>
  Array.from({ length: count }, (_, i) => ({
    name: `${name}${i + 1}`,
    type: "tick",
    node: asNodeId(1),
    draws,
  }));
const deliver = (name: string, message: string): DriverScheduleStep => ({
  name,
  type: "deliver",
  message,
  draws,
});

/** Returns the steps that deliver the first two messages of the step `from` to members 2 and 3. */
const deliverToBoth = (name: string, from: string): readonly DriverScheduleStep[] =>
  [2, 3].map((to) => deliver(`${name}${to}`, `${from}.${to - 2}`));
/** Returns a copy of a step in which the member does not apply its committed entries. */
const withoutApplying = (step: DriverScheduleStep): DriverScheduleStep => ({
  ...step,
  hold: true,
});

/** The steps in which member 1 campaigns and wins with the vote of member 2. */
const firstElection: readonly DriverScheduleStep[] = [
  ...ticks("tick", 3),
  deliver("grantVote", "tick3.0"),
  deliver("becomeLeader", "grantVote.0"),
];

/** A snapshot position and the terms of the entries after it. */
interface InitialLog {
  readonly base?: { readonly term: number; readonly last: number };
  readonly terms: readonly number[];
}

interface ScheduleOptions {
  /** The initial log of each member. Logs are empty by default. */
  readonly logs?: readonly InitialLog[];
  readonly oneEntryPerAppend?: boolean;
}

/** Creates a schedule in which the first `voters` members vote and the others are learners. */
function createSchedule(
  name: string,
  members: number,
  voters: number,
  steps: readonly DriverScheduleStep[],
  { logs = [], oneEntryPerAppend = false }: ScheduleOptions = {},
): DriverSchedule {
  const rules: RaftRules = {
    ...etcd3_4RaftRules,
    checkQuorum: true,
    members: [1, 2, 3, 4].slice(0, members).map(asNodeId),
    electionTick: 3,
    heartbeatTick: 1,
    maxInflight: 256,
    oneEntryPerAppend,
  };
  const membership = {
    voters: rules.members.slice(0, voters),
    learners: rules.members.slice(voters),
  };
  const nodes = rules.members.map((id, processIndex) => {
    const { base = { term: 0, last: 0 }, terms = [] } = logs[processIndex] ?? {};
    const entries = terms.map((term, i) => ({
      term: asTerm(term),
      last: asLogIndex(base.last + i + 1),
    }));
    const start = { term: asTerm(base.term), last: asLogIndex(base.last), membership };
    const log: RaftLog = { base: start, runs: mergeEntryRuns(entries) };
    const disk = { term: lastTerm(log), vote: noNode, commit: log.base.last, log };
    return createNode(id, disk, rules, id === 1 ? 3 : 5);
  });
  return { start: { name, nodes, inFlight: [] }, steps, rules };
}

const shortLog: InitialLog = { base: { term: 2, last: 3 }, terms: [2] };

export const handWrittenDriverSchedules: readonly DriverSchedule[] = [
  createSchedule("a leader steps down if only a learner responds", 4, 3, [
    ...firstElection,
    deliver("learnerAck", "becomeLeader.2"),
    deliver("recordAck", "learnerAck.0"),
    ...ticks("leaderTick", 3),
  ]),
  createSchedule("a leader transfer is aborted when its target is removed", 3, 3, [
    ...firstElection,
    deliver("ackNoop", "becomeLeader.0"),
    deliver("commitNoop", "ackNoop.0"),
    {
      name: "proposeRemoval",
      type: "proposeChange",
      node: asNodeId(1),
      change: { kind: "remove", member: asNodeId(3) },
      draws,
    },
    { name: "transfer", type: "transferLeader", node: asNodeId(1), to: asNodeId(3), draws },
    deliver("ackRemoval", "proposeRemoval.0"),
    deliver("commitRemoval", "ackRemoval.0"),
    ...ticks("leaderTick", 1),
  ]),
  createSchedule("a vote does not count once the voter is removed", 4, 4, [
    ...ticks("tick", 3),
    ...deliverToBoth("grantVote", "tick3"),
    deliver("countFirstVote", "grantVote2.0"),
    deliver("becomeLeader", "grantVote3.0"),
    ...deliverToBoth("ackNoop", "becomeLeader"),
    deliver("recordNoopAck", "ackNoop2.0"),
    deliver("commitNoop", "ackNoop3.0"),
    {
      name: "proposeRemoval",
      type: "proposeChange",
      node: asNodeId(1),
      change: { kind: "remove", member: asNodeId(3) },
      draws,
    },
    // The removal is committed below, but member 2 does not apply it until the "applyRemoval" step.
    ...deliverToBoth("ackRemoval", "proposeRemoval").map(withoutApplying),
    ...[
      deliver("recordRemovalAck", "ackRemoval2.0"),
      deliver("commitRemoval", "ackRemoval3.0"),
      deliver("updateCommit", "commitRemoval.0"),
    ].map(withoutApplying),
    withoutApplying({
      name: "transfer",
      type: "transferLeader",
      node: asNodeId(1),
      to: asNodeId(2),
      draws,
    }),
    withoutApplying(deliver("campaign", "transfer.0")),
    deliver("removedMemberVotes", "campaign.1"),
    withoutApplying(deliver("countRemovedVote", "removedMemberVotes.0")),
    { name: "applyRemoval", type: "tick", node: asNodeId(2), draws },
    deliver("oldLeaderVotes", "campaign.0"),
    deliver("completeTransfer", "oldLeaderVotes.0"),
  ]),
  createSchedule(
    "a snapshot replaces a longer, conflicting log",
    3,
    3,
    [
      ...firstElection,
      deliver("rejectAppend", "becomeLeader.1"),
      deliver("retryAppend", "rejectAppend.0"),
      deliver("rejectRetry", "retryAppend.0"),
      deliver("sendSnapshot", "rejectRetry.0"),
      deliver("restoreSnapshot", "sendSnapshot.0"),
    ],
    // The third member's entries were never committed.
    { logs: [shortLog, shortLog, { terms: [1, 1, 1, 1, 1] }] },
  ),
  createSchedule(
    "a rejection arrives after the missing entries have been replicated",
    3,
    3,
    [
      ...firstElection,
      { name: "duplicateAppend", type: "duplicate", message: "becomeLeader.1" },
      deliver("rejectAppend", "becomeLeader.1"),
      deliver("rejectDuplicate", "duplicateAppend.copy"),
      deliver("retryAppend", "rejectAppend.0"),
      deliver("ackEntry1", "retryAppend.0"),
      deliver("sendRemaining", "ackEntry1.0"),
      deliver("ackEntry2", "sendRemaining.0"),
      deliver("recordAck", "ackEntry2.0"),
      // One append is lost, so the follower rejects the next one and the leader starts probing.
      { name: "propose", type: "propose", node: asNodeId(1), draws },
      deliver("rejectProposal", "propose.0"),
      deliver("startProbing", "rejectProposal.0"),
      deliver("handleStaleRejection", "rejectDuplicate.0"),
    ],
    { logs: [{ terms: [1, 1] }, { terms: [1, 1] }], oneEntryPerAppend: true },
  ),
];
