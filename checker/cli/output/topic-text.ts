/**
 * Words one entry of the table of results. An entry is about a topic, which is a property or a group of
 * properties. It has the verdict of the best result, and a phrase for each search or proof behind it:
 *
 *     Safety (12 invariants)  holds  in every interleaving of rejoin;
 *                                    not proved on any network
 */

import { isSampledScope } from "#checker/methods/scopes.ts";
import type { Topic } from "#checker/plan/summary.ts";
import type { SearchedResult } from "#checker/plan/task-result.ts";
import { describeSurvivedFaults, survivesFaults } from "./everyday-faults-text.ts";
import { describeEvidence, describeRandomSearches } from "./evidence-text.ts";
import {
  describeVerdict,
  listQualifications,
  notePowerLosses,
  toVerdictCell,
  type VerdictWithEvidence,
} from "./result-text.ts";

/** Words a topic, which must have some evidence. */
export function describeTopic(topic: Topic): VerdictWithEvidence {
  if (survivesFaults(topic)) return describeSurvivedFaults(topic);

  const best = topic.evidence[0]!;
  const verdict = describeVerdict(best);
  return { ...toVerdictCell(best, verdict), evidence: listPhrases(topic, verdict) };
}

function listPhrases(topic: Topic, topicVerdict: string): string[] {
  // The random searches that found nothing are added up in one phrase, at the position of the first.
  const fruitless = topic.evidence.filter(isFruitlessSample);
  const [firstFruitless, ...laterFruitless] = fruitless;
  const listed = topic.evidence.filter((result) => !laterFruitless.includes(result));

  return listed.map((result) => {
    const prefix = choosePrefix(result, topic, topicVerdict);
    const evidence =
      result === firstFruitless ? describeRandomSearches(fruitless) : describeEvidence(result);
    return [prefix + evidence, ...listQualifications(result), ...notePowerLosses(result)].join(
      "; ",
    );
  });
}

/** Tests whether a result is from a random search that found no violation. */
export const isFruitlessSample = ({ status, task }: SearchedResult): boolean =>
  status.kind === "noneFound" && isSampledScope(task);

/** Returns what a phrase must say first, because the topic's title and verdict do not say it. */
function choosePrefix(result: SearchedResult, topic: Topic, topicVerdict: string): string {
  // A title such as "Safety" does not say which of its properties is violated.
  const isGroup = topic.kind !== "property";
  if (isGroup && result.verdict === "violated") return `${result.property}, `;

  // The phrase begins with "proved", which implies "holds".
  if (result.verdict === "holds" && result.basis.kind === "proof" && !result.assumes) return "";

  // A weaker result states its own verdict, like "not proved" in the example above.
  const verdict = describeVerdict(result);
  return verdict === topicVerdict ? "" : `${verdict} `;
}
