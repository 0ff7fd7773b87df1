/** Schedules for rules that random walks do not reach. */

import { etcd34Rules } from "../../../model/cluster/variants.ts";
import { asIndex, asNodeId, noNode, asTerm } from "../../../model/raft/ids.ts";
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

/** Delivers the first two messages of a step, to members 2 and 3. */
const deliverToBoth = (name: string, from: string): readonly DriverScheduleStep[] =>
  [2, 3].map((to) => deliver(`${name}${to}`, `${from}.${to - 2}`));
/** Defers the application of committed entries. */
const withoutApplying = (step: DriverScheduleStep): DriverScheduleStep => ({
  ...step,
  hold: true,
});

/** Member 1 campaigns and wins with the vote of member 2. */
const firstElection: readonly DriverScheduleStep[] = [
  ...ticks("wait", 3),
  deliver("vote", "wait3.0"),
  deliver("won", "vote.0"),
];

/** A snapshot position and the terms of the entries after it. */
interface InitialLog {
  readonly base?: { readonly term: number; readonly last: number };
  readonly terms: readonly number[];
}

interface ScheduleOptions {
  /** The log of each member. The default is empty. */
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
    ...etcd34Rules,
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
      last: asIndex(base.last + i + 1),
    }));
    const start = { term: asTerm(base.term), last: asIndex(base.last), membership };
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
    deliver("learnt", "won.2"),
    deliver("heard", "learnt.0"),
    ...ticks("lead", 3),
  ]),
  createSchedule("a leader transfer is aborted when its target is removed", 3, 3, [
    ...firstElection,
    deliver("first", "won.0"),
    deliver("committed", "first.0"),
    {
      name: "remove",
      type: "proposeChange",
      node: asNodeId(1),
      change: { kind: "remove", member: asNodeId(3) },
      draws,
    },
    { name: "transfer", type: "transferLeader", node: asNodeId(1), to: asNodeId(3), draws },
    deliver("second", "remove.0"),
    deliver("removed", "second.0"),
    ...ticks("lead", 1),
  ]),
  createSchedule("a vote does not count once the voter is removed", 4, 4, [
    ...ticks("wait", 3),
    ...deliverToBoth("vote", "wait3"),
    deliver("seen", "vote2.0"),
    deliver("won", "vote3.0"),
    ...deliverToBoth("take", "won"),
    deliver("held", "take2.0"),
    deliver("first", "take3.0"),
    {
      name: "remove",
      type: "proposeChange",
      node: asNodeId(1),
      change: { kind: "remove", member: asNodeId(3) },
      draws,
    },
    // The removal is committed below, but member 2 does not apply it until its tick.
    ...deliverToBoth("took", "remove").map(withoutApplying),
    ...[
      deliver("second", "took2.0"),
      deliver("committed", "took3.0"),
      deliver("told", "committed.0"),
    ].map(withoutApplying),
    withoutApplying({
      name: "transfer",
      type: "transferLeader",
      node: asNodeId(1),
      to: asNodeId(2),
      draws,
    }),
    withoutApplying(deliver("ask", "transfer.0")),
    deliver("granted", "ask.1"),
    withoutApplying(deliver("counted", "granted.0")),
    { name: "apply", type: "tick", node: asNodeId(2), draws },
    deliver("agreed", "ask.0"),
    deliver("led", "agreed.0"),
  ]),
  createSchedule(
    "a snapshot replaces a longer, conflicting log",
    3,
    3,
    [
      ...firstElection,
      deliver("refused", "won.1"),
      deliver("back", "refused.0"),
      deliver("again", "back.0"),
      deliver("beyond", "again.0"),
      deliver("restored", "beyond.0"),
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
      { name: "again", type: "duplicate", message: "won.1" },
      deliver("refused", "won.1"),
      deliver("late", "again.copy"),
      deliver("back", "refused.0"),
      deliver("first", "back.0"),
      deliver("on", "first.0"),
      deliver("second", "on.0"),
      deliver("more", "second.0"),
      // One append is lost, so the follower rejects the next one and the leader starts probing.
      { name: "propose", type: "propose", node: asNodeId(1), draws },
      deliver("gap", "propose.0"),
      deliver("probe", "gap.0"),
      deliver("far", "late.0"),
    ],
    { logs: [{ terms: [1, 1] }, { terms: [1, 1] }], oneEntryPerAppend: true },
  ),
];
