/**
 * Defines the small starts that fast-check generates and shrinks, and turns one into a scenario.
 *
 * Every start comes from one history, so that etcd can reach it. Term 1 has committed entry 1. One
 * voter has won term 2, and appended entries 2 and 3. Only a minority of the voters has missed that
 * term, and entry 3 is committed only if a majority has it. A change may never reach such a state by
 * itself, but it meets one when it is rolled out to a running cluster.
 */

import { compact } from "es-toolkit";
import fc from "fast-check";

import { budgetDefinitions, zeroFaultBudgets } from "../../../model/cluster/budgets.ts";
import type { InitialMemberSpec, Scenario } from "../../../model/cluster/scenarios.ts";
import { asNodeId } from "../../../model/raft/ids.ts";
import { quorumSize } from "../../../model/raft/quorum.ts";
import { formatCountWithNoun, formatList } from "../../../traces/util/format.ts";

/** What may still happen once after a start. A flapping leader is often the late effect of that. */
export const laterEvents = [
  "proposals",
  "transfers",
  "reads",
  "restarts",
  "reconfigurations",
] as const;

const names = [..."abcdefg"];

/** Is true once in `odds` times. A value shrinks to the first of its choices, here and below. */
const oneIn = (odds: number) => fc.constantFrom(...Array<boolean>(odds - 1).fill(false), true);

const anyMember = fc.record({
  isLearner: oneIn(4),
  condition: fc.constantFrom("up", "up", "up", "down", "down", "restarted"),
  /** A short log lacks entry 3, and an old one term 2. A conflicting one has more entries of term 1. */
  log: fc.constantFrom("whole", "whole", "whole", "short", "old", "conflicting"),
  /** Whether it has campaigned in vain since. */
  isAhead: oneIn(6),
});

const drawFields = (maxMembers: number, events: readonly (typeof laterEvents)[number][]) =>
  fc.record({
    members: fc.array(anyMember, { minLength: 2, maxLength: maxMembers }),
    /** Selects the winner of term 2 among the voters that have the whole log. */
    winner: fc.nat(maxMembers - 1),
    hasLeader: oneIn(3),
    /** What entry 3 does to the last member, unless it is a write. */
    change: fc.constantFrom(null, null, null, null, "remove", "addVoter"),
    isPending: oneIn(2),
    isCompacted: oneIn(3),
    oneEntryPerAppend: oneIn(4),
    event: fc.constantFrom(null, ...events),
  });

export type SmallStart = ReturnType<typeof drawFields> extends fc.Arbitrary<infer T> ? T : never;
type StartMember = SmallStart["members"][number];

/** Returns starts of up to five members, after which no fault or request occurs. */
export const generateStarts = (seed: number, count: number): SmallStart[] =>
  fc.sample(fc.noBias(drawFields(5, []).filter(isReachable)), { seed, numRuns: count });

const anyStart = drawFields(names.length, laterEvents).filter(isReachable);

/** Returns a start that still fails, but not if any one part of it is made simpler. */
export async function shrinkStart(
  failing: SmallStart,
  fails: (start: SmallStart) => Promise<boolean>,
): Promise<SmallStart> {
  // A third running member would make the start look plainer, and its lasso longer.
  const maxRunning = Math.max(2, countRunning(failing));
  for (const { value } of anyStart.shrink(failing, undefined))
    if (countRunning(value) <= maxRunning && (await fails(value))) return shrinkStart(value, fails);
  return failing;
}

const isRunning = ({ condition }: StartMember): boolean => condition !== "down";
const hasMissedTerm = ({ log }: StartMember): boolean => log === "old" || log === "conflicting";

export const countRunning = ({ members }: SmallStart): number => members.filter(isRunning).length;

/** Returns the position of the winner of term 2, if a member qualifies. */
function findWinner({ members, winner }: SmallStart): number | undefined {
  const eligible = members.flatMap(({ isLearner, log }, i) =>
    !isLearner && log === "whole" ? i : [],
  );
  return eligible[winner % eligible.length];
}

/** Tests whether the history above leads to a start, and leaves a majority running. */
export function isReachable(start: SmallStart): boolean {
  const { members, change, isPending, hasLeader } = start;
  const winner = findWinner(start);
  if (winner === undefined) return false;
  const voters = members.filter(({ isLearner }) => !isLearner);
  const isMajority = (test: (member: StartMember) => boolean): boolean =>
    voters.filter(test).length >= quorumSize(voters.length);
  const [leader, last] = [members[winner]!, members.at(-1)!];
  const isSoleVoter = voters.length === 1;
  const knowsChange = !isPending && last.log === "whole";
  const flaws = [
    !isMajority(isRunning),
    !isMajority((voter) => !hasMissedTerm(voter)),
    !isPending && !isMajority(({ log }) => log === "whole"),
    hasLeader && (leader.condition !== "up" || leader.isAhead),
    // A sole voter commits each entry at once, and wins each election.
    isSoleVoter && (isPending || members.some(({ log }) => log === "conflicting")),
    members.some(({ isAhead, isLearner }) => isAhead && (isLearner || isSoleVoter)),
    change === "addVoter" && !last.isLearner,
    // A member that has applied its removal stops.
    change === "remove" && (winner === members.length - 1 || knowsChange),
  ];
  return !flaws.includes(true);
}

/** @param timing - Supplies the length of a tick and of the election timeout. */
export function toScenario(start: SmallStart, { tickMs, electionTick }: Scenario): Scenario {
  const { members, event, oneEntryPerAppend } = start;
  const ids = members.map((_, i) => asNodeId(i + 1));
  const voters = ids.filter((_, i) => !members[i]!.isLearner);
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
  };
}

function describeMember(start: SmallStart, position: number): InitialMemberSpec {
  const { members, change, hasLeader, isPending, isCompacted } = start;
  const member = members[position]!;
  const winner = findWinner(start)! + 1;
  const first = { term: 1, last: 1 };
  const third = {
    term: 2,
    last: 3,
    ...(change && { change: { kind: change, member: asNodeId(members.length) } }),
  };
  const { log, commit } = {
    whole: { log: [first, third], commit: isPending ? 2 : 3 },
    short: { log: [first, { term: 2, last: 2 }], commit: 2 },
    old: { log: [first], commit: 1 },
    conflicting: { log: [{ term: 1, last: 4 }], commit: 1 },
  }[member.log];
  const term = member.isAhead ? 4 : log.at(-1)!.term;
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
    ...(isCompacted && { compacted: commit }),
  };
}

/** Completes a sentence such as "It can livelock with …". */
export function summarizeStart(start: SmallStart): string {
  const { members, change, isPending, isCompacted, oneEntryPerAppend, event } = start;
  const count = (noun: string, test: (member: StartMember) => boolean): string | false =>
    members.some(test) && formatCountWithNoun(members.filter(test).length, noun);
  const countWithDown = (noun: string, isLearner: boolean): string | false => {
    const all = count(noun, (each) => each.isLearner === isLearner);
    const down = members.filter((each) => each.isLearner === isLearner && !isRunning(each));
    return down.length > 0 ? `${all} (${down.length} down)` : all;
  };
  const entry = change ? { remove: "removal", addVoter: "promotion" }[change] : "write";
  return formatList(
    compact([
      countWithDown("voter", false),
      countWithDown("learner", true),
      count("restarted member", ({ condition }) => condition === "restarted"),
      count("lagging log", ({ log }) => log === "short" || log === "old"),
      count("conflicting log", ({ log }) => log === "conflicting"),
      count("higher term", ({ isAhead }) => isAhead),
      (change !== null || isPending) && `a ${isPending ? "pending" : "committed"} ${entry}`,
      isCompacted && "compacted logs",
      oneEntryPerAppend && "one entry per append",
      event && `a later ${budgetDefinitions.find(({ name }) => name === event)!.nouns[0]}`,
    ]),
  );
}
