/**
 * Words what a check has found about one topic (see plan/summary.ts): a verdict, and a phrase for each
 * search or proof on which it rests.
 *
 *     holds   in every interleaving of rejoin;
 *             proved on any network, for 2-entry logs
 */

import { uniq, uniqBy } from "es-toolkit";

import { isSampledScope } from "#checker/methods/scopes.ts";
import { isOptional, wasLeftOut } from "#checker/plan/status.ts";
import type { Topic } from "#checker/plan/summary.ts";
import { wasSearched, type SearchedResult, type TaskResult } from "#checker/plan/task-result.ts";
import {
  describeEvidence,
  describeResult,
  describeSamples,
  describeVerdict,
  listQualifications,
  notePowerLosses,
  toVerdictCell,
} from "./result-text.ts";
import type { VerdictCell } from "./table.ts";

export interface TopicText extends VerdictCell {
  readonly evidence: readonly string[];
}

/** A result on which a screen relies. The screen must then state its method and its bounds. */
export interface Citation {
  /** The short title of the result's topic. */
  readonly column: string;
  readonly result: SearchedResult;
}

/** Returns the verdict of a topic that {@link hasEvidence}, and what that rests on. */
export function describeTopic(topic: Topic): TopicText {
  if (survivesFaults(topic)) return describeEverydayFaults(topic);

  const best = topic.evidence[0]!;
  const verdict = describeVerdict(best);

  // The random searches that found nothing share one phrase, in the place of the first.
  const samples = topic.evidence.filter(isFruitlessSample);
  const evidence = topic.evidence
    .filter((result) => !samples.slice(1).includes(result))
    .map((result) => {
      const where = result === samples[0] ? describeSamples(samples) : describeEvidence(result);
      const conditions = [...listQualifications(result), ...notePowerLosses(result)];
      return [introduceEvidence(result, topic, verdict) + where, ...conditions].join("; ");
    });

  return { ...toVerdictCell(best, verdict), evidence };
}

/** Returns what a phrase must say first, because the title and the verdict of its topic do not. */
function introduceEvidence(result: SearchedResult, topic: Topic, topicVerdict: string): string {
  if (topic.kind !== "property" && result.verdict === "violated") return `${result.property}, `;

  const verdict = describeVerdict(result);
  const saysProved = result.verdict === "holds" && result.basis.kind === "proof" && !result.assumes;
  return verdict === topicVerdict || saysProved ? "" : `${verdict} `;
}

export const hasEvidence = ({ evidence }: Topic): boolean => evidence.length > 0;

export const nameColumn = ({ kind, title }: Topic): string =>
  kind === "safety" ? "Safety" : title;

export const isFruitlessSample = ({ status, task }: SearchedResult): boolean =>
  status.kind === "noneFound" && isSampledScope(task);

/** Returns the results that a screen shows one by one. Everyday faults that pass are only counted. */
export const selectShown = (topic: Topic): readonly SearchedResult[] =>
  survivesFaults(topic) ? [] : topic.evidence;

/** Returns the results that stand behind the verdict of a topic, whether shown or counted. */
export const selectRelied = (topic: Topic): readonly TaskResult[] =>
  survivesFaults(topic) ? topic.results : topic.evidence;

/**
 * Chooses one result to stand for a topic. If the search of the scenario says the same as a wider proof,
 * we cite the search, because the other topics rest on it too.
 */
export function chooseMainEvidence({ evidence, results }: Topic): SearchedResult {
  const best = evidence[0]!;
  if (best.task.kind !== "anyState") return best;

  const saysTheSame = (other: SearchedResult): boolean =>
    other.task.kind === "scenario" &&
    other.task.without === undefined &&
    other.property === best.property &&
    other.status.kind === best.status.kind &&
    describeResult(other) === describeResult(best);
  return results.filter(wasSearched).find(saysTheSame) ?? best;
}

// The everyday faults: many small searches (see plan/everyday-faults.ts), which share one topic

/** Tests whether a topic is that of the everyday faults, and none of them prevents a PASS. */
export const survivesFaults = ({ kind, results }: Topic): boolean =>
  kind === "everydayFaults" &&
  results.every((each) => isOptional(each) || each.verdict === "holds" || isLeftToOtherTasks(each));

/** A module's invariant need not be exercised by every everyday fault. */
const isLeftToOtherTasks = ({ status }: TaskResult): boolean =>
  status.kind === "vacuous" && status.excusedBy === "sameProperty";

function describeEverydayFaults({ results }: Topic): TopicText {
  const planned = results.filter((each) => !wasLeftOut(each, "excluded", "zeroBudget", "noQuorum"));
  const total = countTasks(planned);
  const finished = total - countTasks(planned.filter(isCutShort));
  if (finished === 0)
    return { text: "not decided", evidence: [`in ${total} searches of 2 or 3 members`] };

  const count = finished < total ? `${finished} of ${total}` : total;
  const where = `in ${count} exhaustive ${total === 1 ? "search" : "searches"} of 2 or 3 members`;
  const evidence = [[where, ...uniq(planned.flatMap(notePowerLosses))].join("; ")];
  if (planned.some(({ verdict }) => verdict === "unknown")) return { text: "none found", evidence };

  const text = results.some(({ assumes }) => assumes) ? "holds*" : "holds";
  return { text, verdict: "holds", evidence };
}

const countTasks = (results: readonly TaskResult[]): number =>
  uniqBy(results, ({ taskId }) => taskId).length;

/** A large everyday fault only samples a module's invariants, but its search is complete all the same. */
const isCutShort = ({ verdict, basis }: TaskResult): boolean =>
  verdict === "unknown" && basis?.kind !== "sample";
