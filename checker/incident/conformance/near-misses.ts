/**
 * Explains why the model cannot print a log line, by finding the steps that come closest to
 * printing it.
 */

import { stepNodeUnfrozen } from "#model/raft/step.ts";
import type { RaftEvent } from "#model/raft/events.ts";
import { requiredRuleDefinitions, type VersionRules } from "#model/raft/rules.ts";
import { formatRaftEventAsLogLine } from "#traces/format/raft-lines.ts";
import {
  matchEventsToLines,
  listDifferingFields,
  type RejectedCandidateStep,
  type LogMatchContext,
  type MemberLogMatchResult,
} from "./match-member.ts";
import type { LogLineToReproduce, MemberSeenInLogs } from "./expected-lines.ts";
import type { CandidateStepInput } from "./candidate-steps.ts";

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
  { closestRejections: rejected, member: { lines } }: MemberLogMatchResult,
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
  const explanation = rule ?? describeFieldDifferences(mismatchedEvent, lines[to], context);
  return `${explanation === null ? "" : `${explanation}, so `}the member logs "${printed}" instead`;
}

/** Changes one rule at a time, to find out which keeps a step from printing a line. */
function findBlockingRule(
  { input, node, from, to }: RejectedCandidateStep,
  lines: readonly LogLineToReproduce[],
  context: LogMatchContext,
): string | null {
  const { rules } = context;
  for (const [rule, { values }] of Object.entries(requiredRuleDefinitions)) {
    const current = rules[rule as keyof VersionRules];
    for (const value of values) {
      if (value === current) continue;
      const { events } = stepNodeUnfrozen(node, input, { ...rules, [rule]: value });
      if (matchEventsToLines(events, lines, from, context).agreementEnd <= to) continue;
      return `the line requires the rule ${rule} to be ${JSON.stringify(value)}, but the variant has ${JSON.stringify(current)}`;
    }
  }
  return null;
}

/** Lists the fields in which an event differs from a line of the same kind, or returns null. */
function describeFieldDifferences(
  event: RaftEvent,
  line: LogLineToReproduce | undefined,
  { members }: LogMatchContext,
): string | null {
  if (line?.kind !== event.kind) return null;
  const differences = listDifferingFields(event, line, members).map(
    ({ name, printed, logged }) =>
      `the field "${name}" is ${String(printed)} in the model but ${String(logged)} in the log`,
  );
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
