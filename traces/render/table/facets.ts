/**
 * Defines what the cells of a table can show. A cell has a line for each facet of a member's state:
 *
 *     L 3 a     the role and the term, and the vote if it matters
 *     1 1|3     the log
 *     <vvl>     the membership
 */

import type { PartialMemberState } from "#traces/format/election-events.ts";
import { computeMembership } from "#traces/render/member-state.ts";
import { formatLog } from "#traces/render/values.ts";
import { formatList } from "#traces/util/format.ts";
import { cutBeginning, type Facet } from "./layout.ts";

const roleLetters = { follower: "F", preCandidate: "P", candidate: "C", leader: "L" } as const;

export function createRoleFacet(states: readonly PartialMemberState[], showsVotes: boolean): Facet {
  const hasPreCandidate = states.some(({ role }) => role === "preCandidate");
  const roles = `Follower, ${hasPreCandidate ? "Pre-candidate, " : ""}Candidate, Leader`;
  const term = states.some((state) => state.term !== undefined) ? " and term" : "";
  const rest = showsVotes ? ", term and vote" : term;
  return {
    format({ up, role, term, vote }) {
      if (!up) return "down";
      const text = `${roleLetters[role!]} ${term ?? ""}`.trimEnd();
      return showsVotes ? `${text} ${vote ?? "-"}` : text;
    },
    legend: `Cells show role (${roles})${rest}. A dot means no change.`,
  };
}

/** The characters in {@link formatLog}'s notation that the legend explains, if they occur. */
const logMarks = {
  s: "An s is an entry in the snapshot.",
  c: "1c is a membership change.",
  x: "(1x9) is nine entries of term 1.",
  "?": "A ? is a missing entry.",
  "…": "A … stands for earlier entries.",
};

/** A longer log would be listed as "… (151x1034)|", which tells neither where it ends nor what differs. */
const maxListedEntries = 1000;

function formatLogEnd({ log, commit }: PartialMemberState): string {
  if (log === undefined) return "?";
  const { term, last } = log.runs.at(-1) ?? log.base;
  return `${term}@${last}\ncommit ${commit ?? "?"}`;
}

const logEndFacet: Facet = {
  format: formatLogEnd,
  legend: "A log such as 2@7 ends with an entry of term 2 at index 7.",
};

export function createLogFacet(states: readonly PartialMemberState[], maxCellWidth: number): Facet {
  const ends = states.flatMap((state) => formatLogEnd(state).split("\n"));
  const isLong = states.some(({ log }) => (log!.runs.at(-1) ?? log!.base).last > maxListedEntries);
  if (isLong && ends.every(({ length }) => length <= maxCellWidth)) return logEndFacet;

  const format = ({ log, commit }: PartialMemberState): string =>
    log ? formatLog(log, commit) : "?";
  const logs = states.map(format);

  // While every term has one digit, a long log can do without spaces.
  const isTooWide = logs.some(({ length }) => length > maxCellWidth);
  const separator = isTooWide && states.every(({ term }) => term! < 10) ? "" : " ";

  const notation = `A log such as 1${separator}1|2 lists the terms of its entries, and is committed up to the bar.`;
  const shown = logs.map((log) => cutBeginning(log.replaceAll(" ", separator), maxCellWidth));
  const meanings = Object.entries(logMarks)
    .filter(([mark]) => shown.some((log) => log.includes(mark)))
    .map(([, meaning]) => meaning);
  return {
    format: (state) => format(state).replaceAll(" ", separator),
    legend: [notation, ...meanings].join(" "),
    mayLoseBeginning: true,
  };
}

export function createMembershipFacet(
  states: readonly PartialMemberState[],
  names: readonly string[],
): Facet {
  let legend =
    `A cell such as <vl-> shows the membership as that column's member sees it. It has one letter for each of ${formatList(names)}, ` +
    "in that order: v is a voter, l a learner, and - is not a member.";
  if (states.some((state) => computeMembership(state)?.outgoing))
    legend += " In joint consensus, o is only an old voter, and n only a new one.";
  return {
    format: (state) => `<${names.map((name) => chooseMembershipLetter(name, state)).join("")}>`,
    legend,
  };
}

/** Returns the letter for `name` in the membership that is in effect at the member with this state. */
function chooseMembershipLetter(name: string, state: PartialMemberState): string {
  const membership = computeMembership(state);
  if (membership === undefined) return state.reported ? "?" : "v";
  if (membership.learners.includes(name)) return "l";

  const isNewVoter = membership.voters.includes(name);
  const isOldVoter = membership.outgoing?.voters.includes(name) ?? isNewVoter;
  if (isNewVoter && isOldVoter) return "v";
  if (isNewVoter) return "n";
  return isOldVoter ? "o" : "-";
}
