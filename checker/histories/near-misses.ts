/**
 * Explains why the model cannot print a log line, by finding the steps that come closest to
 * printing it and the lines of other members that contradict it.
 */

import { stepNode } from "../../model/raft/step.ts";
import type { RaftEvent } from "../../model/raft/events.ts";
import type { VersionRules } from "../../model/raft/rules.ts";
import { formatRaftEventAsLogLine } from "../../traces/format/raft-lines.ts";
import {
  matchEventsToLines,
  unmodelledLogFields,
  joinIfArray,
  getEventFieldAsLogged,
} from "./match-member.ts";
import type { RejectedCandidateStep, LogMatchContext } from "./match-member.ts";
import type { LogLineToReproduce, MemberSeenInLogs } from "./expected-lines.ts";
import type { CandidateStepInput } from "./candidate-steps.ts";
import { isLeaderMessageType } from "../../traces/format/election-events.ts";
import { getNumericLogField, getStringLogField } from "./expected-lines.ts";

/** A step of the model that almost prints a log line. */
export interface NearMissModelStep {
  /** A description of the step. */
  readonly action: string;
  /** A description of the rule or state that prevents the step from printing the line. */
  readonly guard: string;
}

const maxNearMisses = 6;

/** Describes rejected steps, starting with those that are possible but print a different line. */
export function describeRejectedCandidateSteps(
  rejected: readonly RejectedCandidateStep[],
  lines: readonly LogLineToReproduce[],
  context: LogMatchContext,
): readonly NearMissModelStep[] {
  const misses = new Map<string, NearMissModelStep>();
  const withOutput = rejected.filter(({ mismatchedEvent }) => mismatchedEvent !== null);
  for (const step of [...withOutput, ...rejected]) {
    const action = describeInput(context.members, step.input);
    if (misses.has(action)) continue;
    misses.set(action, { action, guard: step.reason ?? describeGuard(step, lines, context) });
  }
  return [...misses.values()].slice(0, maxNearMisses);
}

function describeGuard(
  rejected: RejectedCandidateStep,
  lines: readonly LogLineToReproduce[],
  context: LogMatchContext,
): string {
  const { mismatchedEvent, to } = rejected;
  if (mismatchedEvent === null) return "the member does not log anything in this step";
  const idOf = (node: number): string => context.members[node - 1]?.id ?? "0";
  const printed =
    formatRaftEventAsLogLine(mismatchedEvent, context.rules.wording, idOf)?.text ??
    mismatchedEvent.kind;
  const rule = findBlockingRule(rejected, lines, context);
  const explanation = rule ?? describeFieldDifferences(mismatchedEvent, lines[to], idOf);
  return `${explanation === null ? "" : `${explanation}, so `}the member logs "${printed}" instead`;
}

/**
 * The rule values to try, one at a time, to find out which rule keeps a step from printing a line.
 */
const ruleAlternatives: Readonly<
  Partial<Record<keyof VersionRules, readonly VersionRules[keyof VersionRules][]>>
> = {
  checkQuorum: [true, false],
  preVote: [true, false],
  higherTermLead: ["sender", "leadersOnly"],
  answersOldLeader: ["checkQuorum", "checkQuorumOrPreVote"],
  lowerTermPreVote: ["ignored", "rejected"],
  preVoteGrantTerm: ["voters", "requests"],
  preCandidateKeeps: ["votesAndLead", "neither"],
  voteNeeds: ["noVote", "noVoteAndNoLead"],
  tally: ["exactly", "atLeast"],
};

function findBlockingRule(
  { input, node, from, to }: RejectedCandidateStep,
  lines: readonly LogLineToReproduce[],
  { rules, members }: LogMatchContext,
): string | null {
  for (const [rule, values] of Object.entries(ruleAlternatives)) {
    const current = rules[rule as keyof VersionRules];
    for (const value of values) {
      if (value === current) continue;
      const { events } = stepNode(node, input, { ...rules, [rule]: value });
      if (matchEventsToLines(events, lines, from, members).agreementEnd <= to) continue;
      return `the line requires the rule ${rule} to be ${JSON.stringify(value)}, but the variant has ${JSON.stringify(current)}`;
    }
  }
  return null;
}

/** Lists the fields in which an event differs from a line of the same kind, or returns null. */
function describeFieldDifferences(
  event: RaftEvent,
  line: LogLineToReproduce | undefined,
  idOf: (node: number) => string,
): string | null {
  if (line?.kind !== event.kind) return null;
  const differences = Object.entries(line.fields).flatMap(([name, logged]) => {
    const [value, expected] = [getEventFieldAsLogged(event, name, idOf), joinIfArray(logged)];
    return value === expected || unmodelledLogFields.has(name)
      ? []
      : [`the field "${name}" is ${String(value)} in the model but ${String(expected)} in the log`];
  });
  return differences.length === 0 ? null : differences.join(", ");
}

function describeInput(members: readonly MemberSeenInLogs[], input: CandidateStepInput): string {
  const nameOf = (node: number): string => members[node - 1]?.name ?? "none";
  switch (input.kind) {
    case "tick":
      return input.fires ? "the election timer expires" : "a membership change is applied";
    case "deliver": {
      const { type, from, term } = input.message;
      return `${type} with term ${term} from ${nameOf(from)} arrives`;
    }
    case "restart":
      return "the member restarts";
  }
}

/** A log line that is contradicted by a line in another member's log. */
interface Contradiction {
  readonly member: MemberSeenInLogs;
  readonly line: number;
  readonly reason: string;
}

/**
 * Finds lines that contradict another member's log. When a log is matched in isolation, its peers
 * may send any message. This check compares those messages with the peers' own logs, which show the
 * votes that they requested and cast, and the terms in which they were leader.
 */
export function findCrossLogContradictions(
  members: readonly MemberSeenInLogs[],
): readonly Contradiction[] {
  const nameOf = (id: string): string => members.find((member) => member.id === id)?.name ?? id;
  const votes = new Map<string, Map<string, LogLineToReproduce>>();
  const requests = new Map<string, Map<string, LogLineToReproduce>>();
  const leaders = new Map<number, Map<string, LogLineToReproduce>>();
  for (const { id, lines } of members) {
    for (const line of lines ?? []) {
      const term = getNumericLogField(line, "term");
      const isVote = line.kind === "castVote" && line.fields["type"] === "MsgVote";
      if (isVote) recordFirstLine(votes, `${id} ${term}`, getStringLogField(line, "from"), line);
      // A candidate votes for itself without printing a "cast vote" line.
      if (line.kind === "becameCandidate") recordFirstLine(votes, `${id} ${term}`, id, line);
      if (line.kind === "sentVoteRequest" && line.fields["type"] === "MsgVote")
        recordFirstLine(requests, `${id} ${term}`, formatLogEnd(line, "logTerm", "index"), line);
      if (line.kind === "becameLeader") recordFirstLine(leaders, term, id, line);
    }
  }
  const findContradiction = (id: string, line: LogLineToReproduce): string | null => {
    const [from, type, term] = [
      getStringLogField(line, "from"),
      getStringLogField(line, "type"),
      getNumericLogField(line, "term"),
    ];
    if (line.kind === "receivedVote" && type === "MsgVoteResp" && from !== id) {
      const votesCast = votes.get(`${from} ${term}`) ?? new Map<string, LogLineToReproduce>();
      const [conflicting] = votesCast;
      if (conflicting === undefined || votesCast.has(id)) return null;
      return `${nameOf(from)} voted for ${nameOf(conflicting[0])} in term ${term} (${formatLocation(conflicting[1])})`;
    }
    if ((line.kind === "castVote" || line.kind === "rejectedVote") && type === "MsgVote") {
      const sent = requests.get(`${from} ${term}`) ?? new Map<string, LogLineToReproduce>();
      const [conflicting] = sent;
      if (
        conflicting === undefined ||
        sent.has(formatLogEnd(line, "messageLogTerm", "messageIndex"))
      )
        return null;
      return `${nameOf(from)} requested votes with ${conflicting[0]} in term ${term} (${formatLocation(conflicting[1])})`;
    }
    const isMessage = line.kind === "higherTerm" && isLeaderMessageType(type);
    if (!isMessage && line.kind !== "becameLeader") return null;
    const leaderTerm = isMessage ? getNumericLogField(line, "messageTerm") : term;
    const conflicting = [...(leaders.get(leaderTerm) ?? [])].find(
      ([leader]) => leader !== (isMessage ? from : id),
    );
    // If two members became leader in the same term, report the later of the two lines.
    if (
      conflicting === undefined ||
      (!isMessage && timestampMsOf(conflicting[1]) > timestampMsOf(line))
    )
      return null;
    return `${nameOf(conflicting[0])} was the leader in term ${leaderTerm} (${formatLocation(conflicting[1])})`;
  };
  return members.flatMap((member) =>
    (member.lines ?? []).flatMap((line, i) => {
      const reason = findContradiction(member.id, line);
      return reason === null ? [] : [{ member, line: i, reason }];
    }),
  );
}

const formatLogEnd = (line: LogLineToReproduce, termField: string, indexField: string): string =>
  `[logterm: ${getNumericLogField(line, termField)}, index: ${getNumericLogField(line, indexField)}]`;

function recordFirstLine<Key>(
  index: Map<Key, Map<string, LogLineToReproduce>>,
  key: Key,
  value: string,
  line: LogLineToReproduce,
): void {
  const linesByValue = index.get(key) ?? new Map<string, LogLineToReproduce>();
  index.set(key, linesByValue.set(value, linesByValue.get(value) ?? line));
}

const timestampMsOf = ({ line }: LogLineToReproduce): number => line.timestamp?.ms ?? 0;

const formatLocation = ({ line }: LogLineToReproduce): string =>
  `${line.location.file}:${line.location.line}`;
