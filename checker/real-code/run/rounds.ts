/**
 * Counts elections for `--max-rounds` and the summary.
 *
 * As in the model's ElectionRounds, each campaign of each member counts, and a pre-vote does not. For
 * example, if n1 and n2 split the vote in term 5 and n2 then wins term 6, that is three elections.
 */

import type { Observation } from "./observation.ts";

export const countRounds = (observations: readonly Observation[]): number =>
  observations.filter(startsCampaign).length;

function startsCampaign({ member, before, after, delivered }: Observation): boolean {
  if (before.term === undefined || after.term === undefined) return false;
  // A member also raises its term when it hears of a higher one, but then never beyond the sender's term.
  const hasCreatedTerm = after.term > before.term && after.term > (delivered?.term ?? 0);
  // If the library handles a message only in a later tick, its vote still shows that it is not a candidate.
  return hasCreatedTerm && (after.vote ?? member) === member;
}
