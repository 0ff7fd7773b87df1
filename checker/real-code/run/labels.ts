/**
 * Labels the numbers in a message. A bare 1 could be a member, a written value, a term or an index, so we
 * write "n1 applied v1" instead of "1 applied 1".
 */

import { formatList } from "#traces/util/format.ts";

export const labelMember = (id: number): string => `n${id}`;

/** For example, "n1, n2 and n4". */
export const labelMembers = (ids: readonly number[]): string =>
  formatList(ids.toSorted((a, b) => a - b).map(labelMember));

export const labelValue = (value: number): string => `v${value}`;
