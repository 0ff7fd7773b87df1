/**
 * Checks that term normalization (model/reductions/renumbering.ts) is sound for one step of a user's module.
 *
 * A search sees only normalized terms and indexes, such as the terms 1 and 2 in place of 151 and 152. If a
 * module has the line `if (node.term > 100) return ignore(node)`, the search never takes that branch, and
 * could pass a module that fails in a real cluster. So every step must meet three conditions:
 *
 * 1. The node's term does not decrease, and no message is sent in an _old_ term, which is a term below
 *    those of both the node and the delivered message.
 * 2. No entry of an earlier term moves to another index.
 * 3. The step does the same with all the concrete terms and indexes for which the normalized ones stand.
 *
 * The first two can be read from the step's result. The third concerns infinitely many values, so we can
 * only test it: we repeat the step with a few values, and expect the same result, renumbered. That detects
 * thresholds, remainders and comparisons with a constant. It can miss a condition on a value that the module
 * computes, or on a combination of several values.
 */

import { isSameStepResult, TermNormalizationError } from "#checker/core/variant-steps/step-call.ts";
import { classifyOwnField } from "#model/cluster/keys/numbered-fields.ts";
import { noTerm } from "#model/raft/ids.ts";
import type {
  ConcreteTimeoutStepFunction,
  StepFunctionCall,
  RaftStepResult,
} from "#model/raft/inputs.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { findJsonDifference } from "#traces/util/json-diff.ts";
import {
  denormalizeCall,
  findFirstFreeTerm,
  listCallNumbers,
  type CallNumbers,
} from "./denormalize.ts";
import type { TermAndIndexConstants } from "./source-constants.ts";
import { chooseTrialValues } from "./trial-values.ts";

export interface AuditedModule {
  /** The name by which errors refer to the module. */
  readonly file: string;
  readonly step: ConcreteTimeoutStepFunction;
  /** The numbers in the module's source, with which it may compare a term or an index. */
  readonly constants: TermAndIndexConstants;
}

export interface AuditOptions {
  /** The lowest term that the scenario has, and so the lowest that is worth trying. */
  readonly initialTerm: number;
  /**
   * Whether the search uses the finer normalization that allows a module to copy an old term into its
   * state or into a message (see "Modules" in renumbering.ts).
   */
  readonly copiesTerms: boolean;
  /** Selects the terms and indexes to try, so that they vary between steps. */
  readonly seed: number;
}

/**
 * Audits a call that a search has made with normalized arguments.
 *
 * @throws TermNormalizationError if the call violates one of the three conditions.
 */
export function auditTermNormalization(
  { file, step, constants }: AuditedModule,
  call: StepFunctionCall,
  options: AuditOptions,
): void {
  const numbers = listCallNumbers(call, options.copiesTerms);
  const problem = findProblemInResult(call, numbers, options);
  if (problem !== null) throw new TermNormalizationError(file, problem, call);

  for (const trial of listTrialCalls(call, numbers, constants, options)) {
    const expected = trial.result;
    const actual = step(trial.node, trial.input, trial.rules);

    // The search branches only on the random timeouts that the normalized call has read. If the trial
    // reads one more, then some of its outcomes are never searched, even if this outcome is the same.
    const drawsMore = actual.drawn > expected.drawn;
    if (drawsMore || !isSameStepResult(actual, expected)) {
      const reason = explainDifference(actual, expected);
      throw new TermNormalizationError(file, reason, { ...trial, result: actual });
    }
  }
}

/** Describes a violation of condition 1 or 2, or returns null. */
function findProblemInResult(
  call: StepFunctionCall,
  { lowestLiveTerm }: CallNumbers,
  { copiesTerms }: AuditOptions,
): string | null {
  const { node, result } = call;
  if (result.node.term < node.term) return "the module decreases the term";

  const sendsOldTerm = result.sent.some(({ term }) => term !== noTerm && term < lowestLiveTerm);
  if (sendsOldTerm && !copiesTerms) return "the module sends a message in an old term";

  if (movesEarlierEntries(call))
    return "the module moves entries of an earlier term to other indexes";
  return null;
}

/** Tests whether an entry of an earlier term ends up outside the indexes that its term had before. */
function movesEarlierEntries({ node, input, result }: StepFunctionCall): boolean {
  const before = listEntryRanges(node, input.kind === "deliver" ? [input.message] : []);
  const after = listEntryRanges(result.node, result.sent);
  const ofEarlierTerms = after.filter(({ term }) => term !== noTerm && term < result.node.term);

  return ofEarlierTerms.some(({ term, first, last }) => {
    // An append can join a range of the log with a range of the message, so each end may have its own source.
    const sources = before.filter((source) => source.term === term);
    const beginsWithin = sources.some((source) => source.first <= first);
    const endsWithin = sources.some((source) => source.last >= last);
    return !beginsWithin || !endsWithin;
  });
}

/** Consecutive entries with one term, from index `first` to index `last`. */
interface EntryRange {
  readonly term: number;
  readonly first: number;
  readonly last: number;
}

function listEntryRanges({ log }: NodeState, messages: readonly Message[]): EntryRange[] {
  const ranges: EntryRange[] = [];
  const logAsAppend = { index: log.base.last, entries: log.runs };
  for (const { index, entries } of [logAsAppend, ...messages]) {
    let first = index + 1;
    for (const { term, last } of entries) {
      ranges.push({ term, first, last });
      first = last + 1;
    }
  }
  return ranges;
}

/** Lists the concrete calls that test condition 3, each with the result that it should have. */
function listTrialCalls(
  call: StepFunctionCall,
  numbers: CallNumbers,
  constants: TermAndIndexConstants,
  { initialTerm, seed }: AuditOptions,
): StepFunctionCall[] {
  const normalized = { terms: numbers.liveTerms, indexes: numbers.indexes };
  const minTerm = Math.max(initialTerm, findFirstFreeTerm(numbers));

  return chooseTrialValues(normalized, minTerm, constants, seed).map((values, i) => {
    // Normalization may have merged two old terms into one, and we do not know where the first ended.
    // So the trials go through the call's indexes, and put that end alternately at and just below the index.
    const index = values.indexes[(seed + i) % values.indexes.length]!;
    const splitIndex = i % 2 === 0 ? index : index - 1;
    return denormalizeCall(call, numbers, values, splitIndex);
  });
}

/**
 * Says which field depends on concrete values. A field of the module's `own` state is renumbered only if
 * its name ends in Term or Index, so a wrong name is a likely cause there.
 */
function explainDifference(actual: RaftStepResult, expected: RaftStepResult): string {
  const field = nameDifferingField(actual, expected);
  const problem = `the module's ${field} holds, or depends on, the value of a term or an index`;

  if (/^\w+\.entries\b/.test(field))
    return `${problem} (select runs by comparing their terms with the current term, and do not count entries or runs)`;

  const ownField = /\bown\.(\w+)/.exec(field)?.[1];
  if (ownField === undefined) return problem;
  if (classifyOwnField(ownField) === null)
    return `${problem} (the name of a field that holds one must end in Term or Index)`;
  return `${problem} (if ${ownField} is only a count, rename it, because its ending says that it holds one)`;
}

/** Returns a name such as "node.own.due" or "MsgApp.commit", or "result" if only the log events differ. */
function nameDifferingField(actual: RaftStepResult, expected: RaftStepResult): string {
  const difference = findJsonDifference({ ...actual, events: [] }, { ...expected, events: [] });
  if (difference === null) return "result";

  // ".sent[0].commit" becomes "MsgApp.commit".
  const path = difference.path.slice(1);
  return path.replace(/^sent\[(\d+)\]/, (_, i: string) => actual.sent[Number(i)]?.type ?? "sent");
}
