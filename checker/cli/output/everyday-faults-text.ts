/**
 * Words the line of the table for the everyday faults. Those are small scenarios that every custom
 * variant must survive, such as a member that stays down (see plan/everyday-faults.ts). Each has a search
 * of its own. Unless one of them fails, the screen only counts the searches:
 *
 *     Everyday faults  none found  in 19 of 20 exhaustive searches of 2 or 3 members
 */

import { uniq, uniqBy } from "es-toolkit";

import { isOptional, wasLeftOut } from "#checker/plan/status.ts";
import type { Topic } from "#checker/plan/summary.ts";
import type { TaskResult } from "#checker/plan/task-result.ts";
import { formatList } from "#traces/util/format.ts";
import { groupToMap } from "#traces/util/group.ts";
import { notePowerLosses, type VerdictWithEvidence } from "./result-text.ts";

/** Tests whether this is the topic "Everyday faults", and none of the faults prevents a PASS. */
export const survivesFaults = ({ kind, results }: Topic): boolean =>
  kind === "everydayFaults" && results.every(isAcceptable);

function isAcceptable(result: TaskResult): boolean {
  const { status, verdict } = result;
  // An invariant that a module defines need not be exercised by every fault, as long as some search does.
  if (status.kind === "vacuous") return status.excusedBy === "sameProperty";
  return verdict === "holds" || isOptional(result);
}

/** Words a topic for which {@link survivesFaults} is true. */
export function describeSurvivedFaults({ results }: Topic): VerdictWithEvidence {
  // A fault that the module or the options rule out does not count as an unfinished search.
  const planned = results.filter((each) => !wasLeftOut(each, "excluded", "zeroBudget", "noQuorum"));
  const unknown = planned.filter(({ verdict }) => verdict === "unknown");

  const total = countSearches(planned);
  const finished = total - countSearches(unknown.filter((each) => !wasOnlySpotChecked(each)));
  if (finished === 0)
    return { text: "not decided", evidence: [`in ${total} searches of 2 or 3 members`] };

  const count = finished < total ? `${finished} of ${total}` : total;
  const extent = `in ${count} exhaustive ${total === 1 ? "search" : "searches"} of 2 or 3 members`;
  const evidence = [[extent, ...uniq(planned.flatMap(notePowerLosses))].join("; ")];
  if (unknown.length > 0) return { text: "none found", evidence };

  const needsFootnote = results.some(({ assumes }) => assumes !== undefined);
  return { text: needsFootnote ? "holds*" : "holds", verdict: "holds", evidence };
}

/** A search has one result for each property. */
const countSearches = (results: readonly TaskResult[]): number =>
  uniqBy(results, ({ taskId }) => taskId).length;

/**
 * A large search tests a module's own invariants on only some of its states. They stay unknown, although
 * the search has finished.
 */
const wasOnlySpotChecked = ({ basis }: TaskResult): boolean => basis?.kind === "sample";

/** Names the faults whose search ran without reaching a verdict. Returns one clause for each reason. */
export function explainUndecidedFaults({ results }: Topic): string[] {
  const undecided = results.filter(({ verdict, basis }) => verdict === "unknown" && basis);

  return [...groupToMap(undecided, findReason)].map(([reason, group]) => {
    const faults = uniq(group.map(({ scope }) => `if ${scope}`));
    return `the check is undecided ${formatList(faults)}: ${reason}`;
  });
}

function findReason(result: TaskResult): string | undefined {
  if (wasOnlySpotChecked(result))
    return "the module's invariants were tested only on some renumbered states";
  return result.basis?.isPartial ? "too many states" : result.reason;
}
