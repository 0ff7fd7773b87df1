/**
 * Converts a generated initial state (`SmallStart`) to a scenario that the searches can run, and to a
 * description such as "3 voters (1 down) and a pending removal".
 *
 * The terms and indexes here come from the history that all these states share (small-starts.ts). Entry
 * 1 is of term 1. The *winner* of term 2 has appended entry 2, and then entry 3, which is a write or a
 * membership change.
 */

import { compact, difference } from "es-toolkit";

import { budgetDefinitions, zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import type { InitialMemberSpec, Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { asNodeId } from "#model/raft/ids.ts";
import type { ConfChange, SingleChange } from "#model/raft/node.ts";
import { formatCountWithNoun, formatList } from "#traces/util/format.ts";
import {
  findSubject,
  findWinner,
  isJoint,
  isVoterAfterJoint,
  startsRunning,
  isAddedByJointChange,
  type SmallStart,
  type StartMember,
} from "./small-starts.ts";

const names = [..."abcdefg"];

/** The term of a member that has campaigned and lost since term 2. */
const higherTerm = 4;

/**
 * The term of such a member if it has missed its demotion. In a trial run, the others would overtake a
 * small lead by chance, which would hide the problem.
 */
const farHigherTerm = 20;

const singleChanges = {
  remove: "remove",
  promote: "addVoter",
  join: "addVoter",
  demote: "addLearner",
} as const;

/**
 * Builds the scenario for an initial state. The second argument supplies only the tick length and the
 * election timeout.
 */
export function toScenario(start: SmallStart, { tickMs, electionTick }: Scenario): Scenario {
  const { members, event, oneEntryPerAppend } = start;
  const ids = members.map((_, i) => asNodeId(i + 1));
  const voters = ids.filter((_, i) => !members[i]!.wasNonVoter);
  const newMembers = ids.filter((_, i) =>
    start.change === "join"
      ? i === findSubject(start)
      : isJoint(start) && isAddedByJointChange(members[i]!),
  );
  const cluster = members.map((_, i) => describeMember(start, i));
  return {
    name: "generated-start",
    start: "rejoin",
    description: `A generated start with ${summarizeStart(start)}.`,
    members: members.length,
    term: Math.max(...cluster.map(({ term }) => term)),
    electionTick,
    tickMs,
    budgets: {
      ...zeroFaultBudgets,
      crashes: Number(event === "restarts"),
      ...(event && { [event]: 1 }),
    },
    targets: ids,
    oneEntryPerAppend,
    cluster,
    ...(voters.length < ids.length && { voters }),
    ...(newMembers.length > 0 && { learners: difference(ids, [...voters, ...newMembers]) }),
  };
}

/** Returns the membership change of entry 3, or the joint change that it ends. */
function describeChange(start: SmallStart): ConfChange | undefined {
  const { members, change, autoLeave } = start;
  if (change === null) return undefined;
  if (change !== "enterJoint" && change !== "leaveJoint")
    return { kind: singleChanges[change], member: asNodeId(findSubject(start) + 1) };
  const changes = members.flatMap((each, i): SingleChange[] => {
    const member = asNodeId(i + 1);
    if (each.jointEffect === null) return [];
    if (each.jointEffect === "remove") return [{ kind: "remove", member }];
    return [{ kind: isVoterAfterJoint(each) ? "addVoter" : "addLearner", member }];
  });
  return { kind: "enterJoint", changes, autoLeave };
}

/**
 * Returns a member's commit index and its log. The log is run-length encoded: each element covers
 * entries of one term.
 */
function describeLog(
  start: SmallStart,
  member: StartMember,
): Pick<InitialMemberSpec, "log" | "commit"> {
  // If entry 3 leaves joint consensus, entry 1 has entered it.
  const isLeaving = start.change === "leaveJoint";
  const change1 = isLeaving ? describeChange(start) : undefined;
  const change3: ConfChange | undefined = isLeaving
    ? { kind: "leaveJoint" }
    : describeChange(start);

  const entry1 = { term: 1, last: 1, ...(change1 && { change: change1 }) };
  const entries2And3 = { term: 2, last: 3, ...(change3 && { change: change3 }) };
  switch (member.log) {
    case "upToEntry1":
      return { log: [entry1], commit: 1 };
    case "conflicting": {
      // A membership change belongs to the last entry of an element, so entry 1 needs its own if it
      // carries one.
      const upToEntry4 = { term: 1, last: 4 };
      return { log: isLeaving ? [entry1, upToEntry4] : [upToEntry4], commit: 1 };
    }
    case "upToEntry2":
      return { log: [entry1, { term: 2, last: 2 }], commit: 2 };
    case "appended":
      return { log: [entry1, entries2And3], commit: 2 };
    case "committed":
      return { log: [entry1, entries2And3], commit: 3 };
    case "applied":
      return { log: [entry1, entries2And3], commit: start.isPending ? 2 : 3 };
  }
}

function describeMember(start: SmallStart, position: number): InitialMemberSpec {
  const { members, hasLeader, isCompacted } = start;
  const member = members[position]!;
  const winner = findWinner(start)! + 1;
  const { log, commit } = describeLog(start, member);

  const applied = member.log === "committed" ? 2 : commit;
  const raisedTerm = start.change === "demote" ? farHigherTerm : higherTerm;
  const term = member.hasHigherTerm ? raisedTerm : log.at(-1)!.term;
  const leads = hasLeader && position + 1 === winner;
  return {
    name: names[position]!,
    condition: member.condition,
    role: leads ? "leader" : "follower",
    term,
    vote: leads ? winner : 0,
    lead: hasLeader && term === 2 && member.condition === "up" ? winner : 0,
    commit,
    log,
    ...(applied < commit && { applied }),
    ...(isCompacted && { compacted: applied }),
  };
}

const changeNouns = {
  remove: "removal",
  promote: "promotion",
  join: "addition",
  demote: "demotion",
  enterJoint: "joint change",
  leaveJoint: "end of a joint change",
};

/** Completes a sentence such as "It can livelock with …", as in "3 voters (1 down) and a pending removal". */
export function summarizeStart(start: SmallStart): string {
  const { members, change, isPending, isCompacted, oneEntryPerAppend, event } = start;
  const count = (noun: string, test: (member: StartMember) => boolean): string | false =>
    members.some(test) && formatCountWithNoun(members.filter(test).length, noun);
  const countWithDown = (noun: string, wasNonVoter: boolean): string | false => {
    const all = count(noun, (each) => each.wasNonVoter === wasNonVoter);
    const down = members.filter((each) => each.wasNonVoter === wasNonVoter && !startsRunning(each));
    return down.length > 0 ? `${all} (${down.length} down)` : all;
  };
  const entry = change === null ? "write" : changeNouns[change];
  return formatList(
    compact([
      countWithDown("voter", false),
      countWithDown("learner", true),
      count("restarted member", ({ condition }) => condition === "restarted"),
      count("lagging log", ({ log }) => log === "upToEntry2" || log === "upToEntry1"),
      count("conflicting log", ({ log }) => log === "conflicting"),
      count("lagging commit index", ({ log }) => log === "appended" && !isPending),
      count("late application", ({ log }) => log === "committed"),
      count("higher term", ({ hasHigherTerm }) => hasHigherTerm),
      (change !== null || isPending) && `a ${isPending ? "pending" : "committed"} ${entry}`,
      isCompacted && "compacted logs",
      oneEntryPerAppend && "one entry per append",
      event && `a later ${budgetDefinitions.find(({ name }) => name === event)!.nouns[0]}`,
    ]),
  );
}
