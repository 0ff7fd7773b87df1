/**
 * Formats the parts of a member's state that the tables of the model and of real code both show.
 * Every number says what it is, so that a reader needs no legend:
 *
 *     leader, term 3; voted for n1; log t1 t1 t3; commit index 2; voters n1 n2, learners n3
 */

import { compact } from "es-toolkit";

import { computeMembership } from "#traces/render/member-state.ts";
import type { MemberLog } from "#traces/render/timeline.ts";
import { formatChange, roleNames } from "#traces/render/values.ts";
import type { StateField } from "./layout.ts";

export const roleField: StateField = {
  format({ up, role, term }) {
    if (!up) return "down";
    return term === undefined ? roleNames[role!] : `${roleNames[role!]}, term ${term}`;
  },
};

export const voteField: StateField = {
  format: ({ vote }) => (vote ? `voted for ${vote}` : "no vote"),
};

export const logField: StateField = {
  format: ({ log }) => (log ? describeLog(log) : "log unknown"),
  footnote: '"log t1 t2" means that index 1 holds an entry of term 1, and index 2 of term 2.',
};

export const commitField: StateField = {
  format: ({ commit }) => `commit index ${commit ?? "unknown"}`,
};

export const membershipField: StateField = {
  format(state) {
    const membership = computeMembership(state);
    if (membership === undefined) return "voters unknown";

    const { voters, outgoing, learners } = membership;
    return compact([
      voters.length === 0 ? "no voters" : `voters ${voters.join(" ")}`,
      outgoing && `old voters ${outgoing.voters.join(" ")} (joint consensus)`,
      learners.length > 0 && `learners ${learners.join(" ")}`,
    ]).join(", ");
  },
};

/** More consecutive entries of one term than this are counted instead of listed. */
const maxRepeatedEntries = 4;
/** In a log with more terms than this, only the latest are listed. */
const maxListedRuns = 8;

/**
 * Lists the term of each entry, as in "log t1 t2 t2(remove n3)". If the last index cannot be found by
 * counting, it is added: "log (compacted up to index 5) t2 (40 entries), last index 45".
 */
function describeLog({ base, runs }: MemberLog): string {
  if (runs.length === 0)
    return base.last === 0 ? "empty log" : `log compacted up to index ${base.last}`;

  const listedRuns = runs.map(({ term, last, change }, i) => {
    const length = last - (runs[i - 1] ?? base).last;
    // A membership change is always the last entry of its run.
    const plainEntries = repeatEntry(`t${term}`, change ? length - 1 : length);
    return compact([plainEntries, change && `t${term}(${formatChange(change)})`]).join(" ");
  });

  const words = listedRuns.slice(-maxListedRuns);
  if (runs.length > maxListedRuns) words.unshift("…");
  else if (base.last > 0) words.unshift(`(compacted up to index ${base.last})`);

  const lastIndex = runs.at(-1)!.last;
  const isEasyToCount = words.length === runs.length && lastIndex <= maxRepeatedEntries;
  return `log ${words.join(" ")}${isEasyToCount ? "" : `, last index ${lastIndex}`}`;
}

const repeatEntry = (entry: string, count: number): string =>
  count > maxRepeatedEntries ? `${entry} (${count} entries)` : `${entry} `.repeat(count).trimEnd();
