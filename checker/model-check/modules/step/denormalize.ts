/**
 * Undoes term normalization for one call of a module's step. A normalized call stands for many concrete
 * calls, and this file builds one of them, for normalization-audit.ts to try.
 *
 * A term is _live_ if it is at least the term of the node or of the delivered message, and _old_
 * otherwise. Normalization may have merged an old term from several (see reductions/dead-terms.ts). So we
 * first renumber the call, and then split its old terms in two. For a node in term 2:
 *
 *                        old entries                            live entries
 *     normalized         term 1 up to index 2^20                term 2 up to index 2^20 + 1
 *     renumbered         term 2 up to index 9                   term 151 up to index 10
 *     split at index 8   term 1 up to 8, and term 2 up to 9     term 151 up to index 10
 *
 * Renumbering gives the old terms the even numbers 0, 2, 4 and so on, which leaves the odd numbers free
 * for the split.
 */

import {
  createOffsetPreservingRenumbering,
  listDistinctNumbersInFields,
  logIndexFieldNames,
  mapNumericFields,
  termFieldNames,
} from "#model/cluster/keys/numbered-fields.ts";
import { asLogIndex, asTerm, noTerm, type LogIndex, type Term } from "#model/raft/ids.ts";
import type { StepFunctionCall } from "#model/raft/inputs.ts";
import { createRun } from "#model/raft/log.ts";
import type { Message } from "#model/raft/message.ts";
import type { LogEntryRun, NodeState } from "#model/raft/node.ts";
import { copyNode, copyWith } from "#model/raft/update.ts";
import { isMergedTerm } from "#model/reductions/dead-terms.ts";
import { locateLogTerm } from "#model/reductions/term-index-signature.ts";
import type { TermsAndIndexes } from "./trial-values.ts";

/** The distinct numbers in the arguments of a normalized call. Each list is in ascending order. */
export interface CallNumbers {
  readonly indexes: readonly number[];
  readonly lowestLiveTerm: number;
  readonly liveTerms: readonly number[];
  readonly oldTerms: readonly number[];
  /** The terms that are known to stand for exactly one concrete term, and so must not be split. */
  readonly unmergedTerms: readonly number[];
}

/**
 * Collects the indexes of a call, and classifies its terms.
 *
 * @param copiesTerms - Whether the search allows the module to copy old terms. Such a search marks the
 *   terms that it has merged, and a message's term may be an old term that was copied.
 */
export function listCallNumbers(
  { node, input }: StepFunctionCall,
  copiesTerms: boolean,
): CallNumbers {
  const messageTerm = input.kind === "deliver" ? input.message.term : noTerm;
  const isMessageLive = messageTerm !== noTerm && !copiesTerms;
  const lowestLiveTerm = isMessageLive ? Math.min(node.term, messageTerm) : node.term;

  const terms = listDistinctNumbersInFields([node, input], termFieldNames);
  return {
    indexes: listDistinctNumbersInFields([node, input], logIndexFieldNames),
    lowestLiveTerm,
    liveTerms: terms.filter((term) => term >= lowestLiveTerm),
    oldTerms: terms.filter((term) => term < lowestLiveTerm),
    unmergedTerms: copiesTerms ? terms.filter((term) => !isMergedTerm(term)) : [],
  };
}

/** Returns the first term above the even numbers that the old terms get. */
export const findFirstFreeTerm = ({ oldTerms }: CallNumbers): number => 2 * oldTerms.length - 1;

/**
 * Returns a concrete call, with the result that it must have if normalization is sound.
 *
 * @param values - The replacements for `numbers.liveTerms` and `numbers.indexes`. No term may be below
 *   {@link findFirstFreeTerm}.
 * @param splitIndex - The concrete index at which the lower half of a split term ends.
 */
export function denormalizeCall(
  call: StepFunctionCall,
  numbers: CallNumbers,
  values: TermsAndIndexes,
  splitIndex: number,
): StepFunctionCall {
  const mapIndex = createOffsetPreservingRenumbering(numbers.indexes, values.indexes);
  const mapLiveTerm = createOffsetPreservingRenumbering(numbers.liveTerms, values.terms);
  const mapTerm = (term: number): number =>
    term < numbers.lowestLiveTerm ? 2 * numbers.oldTerms.indexOf(term) : mapLiveTerm(term);
  const renumbered = renumberCall(call, mapTerm, mapIndex);

  const lowestLiveTerm = mapTerm(numbers.lowestLiveTerm);
  const unmergedTerms = numbers.unmergedTerms.map(mapTerm);
  return splitCall(renumbered, {
    index: asLogIndex(splitIndex),
    appliesTo: (term) => term > noTerm && term < lowestLiveTerm && !unmergedTerms.includes(term),
  });
}

const numberedFields = new Set([...logIndexFieldNames, ...termFieldNames]);

function renumberCall(
  { node, input, rules, result }: StepFunctionCall,
  mapTerm: (term: number) => number,
  mapIndex: (index: number) => number,
): StepFunctionCall {
  const renumber = <Value>(value: Value): Value =>
    mapNumericFields(value, numberedFields, (number, field) =>
      termFieldNames.has(field) ? mapTerm(number) : mapIndex(number),
    );

  return {
    node: renumber(node),
    input: input.kind === "deliver" ? { ...input, message: renumber(input.message) } : input,
    rules,
    // The events need no renumbering, because the audit compares only their kinds.
    result: { ...renumber({ ...result, events: [] }), events: result.events },
  };
}

/** In each term to which a split applies, the entries up to `index` move to the term just below. */
interface Split {
  readonly index: LogIndex;
  readonly appliesTo: (term: Term) => boolean;
}

const termAfterSplit = (term: Term, index: number, split: Split): Term =>
  index <= split.index && split.appliesTo(term) ? asTerm(term - 1) : term;

function splitCall(
  { node, input, rules, result }: StepFunctionCall,
  split: Split,
): StepFunctionCall {
  const sent = result.sent.map((message) => splitMessage(message, split));
  return {
    node: splitNode(node, split),
    input:
      input.kind === "deliver" ? { ...input, message: splitMessage(input.message, split) } : input,
    rules,
    result: { ...result, node: splitNode(result.node, split), sent },
  };
}

function splitNode(node: NodeState, split: Split): NodeState {
  const { base, runs } = node.log;
  const term = termAfterSplit(base.term, base.last, split);
  const log = { base: copyWith(base, { term }), runs: splitRuns(base.last, runs, split) };
  return copyNode(node, { log });
}

function splitMessage(message: Message, split: Split): Message {
  const logTerm = termAfterSplit(message.logTerm, locateLogTerm(message), split);
  return copyWith(message, { logTerm, entries: splitRuns(message.index, message.entries, split) });
}

/** A run is a sequence of entries with one term. The first run begins just after `previousIndex`. */
function splitRuns(
  previousIndex: number,
  runs: readonly LogEntryRun[],
  split: Split,
): LogEntryRun[] {
  return runs.flatMap((run, i) => {
    const first = (runs[i - 1]?.last ?? previousIndex) + 1;
    const spansSplit = first <= split.index && split.index < run.last;
    if (spansSplit && split.appliesTo(run.term))
      return [{ term: asTerm(run.term - 1), last: split.index }, run];
    return [createRun(termAfterSplit(run.term, run.last, split), run.last, run.change)];
  });
}
