/**
 * Names members and log indexes in the description of a run.
 *
 * The protocol uses plain integers for members, values, terms and indexes. In "a client writes 1 at 2,
 * which commits up to 5", a reader would have to guess which is which. So each gets a label: n2, v1, index 5.
 */

import { formatNumberRuns } from "#traces/render/values.ts";
import { formatList } from "#traces/util/format.ts";

export const nameRunMember = (id: number): string => `n${id}`;

/** Returns a text such as "n1, n2 and n4". */
export const nameRunMembers = (ids: readonly number[]): string =>
  formatList(ids.toSorted((a, b) => a - b).map(nameRunMember));

/** Returns a text such as "index 3" or "indexes 3 to 7". */
export function nameIndexes(indexes: readonly number[]): string {
  if (indexes.length === 1) return `index ${indexes[0]}`;
  return `indexes ${indexes.length === 2 ? indexes.join(" and ") : formatNumberRuns(indexes)}`;
}
