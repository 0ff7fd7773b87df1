/**
 * Chooses what the cells of a counterexample's table show. A cell has a line for each facet of a
 * member's state, and at most these four:
 *
 *     old       the version, in a rollout
 *     L 3 a     the role and the term, and the vote if it matters
 *     1 1|3     the log
 *     <vvl>     the membership
 *
 * A facet is shown only if the property is about it, or if the variant differs from its base in it.
 */

import { compact } from "es-toolkit";

import type { Trace, TraceClaim } from "#traces/format/documents.ts";
import type { PartialMemberState } from "#traces/format/election-events.ts";
import { selectMainDifferences } from "#traces/render/differing-steps.ts";
import { computeMembership } from "#traces/render/member-state.ts";
import type { TimelineStep } from "#traces/render/timeline.ts";
import { formatLog } from "#traces/render/values.ts";
import { formatList } from "#traces/util/format.ts";
import { computeMaxCellWidth, cutBeginning, type Facet } from "./layout.ts";

/** A facet that the table does not show is null. */
export interface Facets {
  readonly version: Facet | null;
  readonly role: Facet;
  readonly log: Facet | null;
  readonly membership: Facet | null;
}

export const listFacets = ({ version, role, log, membership }: Facets): Facet[] =>
  compact([version, role, log, membership]);

export function selectFacets(
  { claim, initial, members, rollout }: Trace,
  steps: readonly TimelineStep[],
): Facets {
  const names = members.map(({ name }) => name);
  const initialStates = Object.values(initial.members);
  const states = [...initialStates, ...steps.map(({ after, member }) => after.get(member)!)];
  const differingFields = steps
    .flatMap(({ traceStep }) => selectMainDifferences(traceStep))
    .map(({ field }) => field);

  const showsMembership = initialStates.some(({ log }) => log.base.membership);
  const showsVotes =
    (voteProperties.includes(claim.property) && !showsMembership) ||
    differingFields.includes("vote");
  // Membership changes are entries of the log, and the answer to a vote request depends on the log.
  const showsLogs =
    showsMembership ||
    isAboutLogs(claim) ||
    differingFields.some((field) => /^(log|commit|Msg(Pre)?Vote)/.test(field));

  return {
    version: rollout ? createVersionFacet(rollout) : null,
    role: createRoleFacet(states, showsVotes),
    log: showsLogs ? createLogFacet(states, computeMaxCellWidth(names.length)) : null,
    membership: showsMembership ? createMembershipFacet(states, names) : null,
  };
}

const voteProperties = ["ElectionSafety", "VoteOncePerTerm"];
/** These names may be followed by a bound, as in "ElectionRounds:8". */
const roleProperties = /^(TermMonotonic|ElectionRounds|StepDowns|TimeToStableLeader)\b/;
const replicationProperties = ["EventuallyCommitted", "EventuallyCaughtUp"];

function isAboutLogs({ property, step }: TraceClaim): boolean {
  if (replicationProperties.includes(property)) return true;
  if (voteProperties.includes(property) || roleProperties.test(property)) return false;
  // Any other property that is violated at a step may depend on the logs, including a user's.
  return step !== undefined;
}

const createVersionFacet = ({ from, to }: NonNullable<Trace["rollout"]>): Facet => ({
  format: ({ version }) => version!,
  legend: `An old member runs ${from.name}, and a new one ${to.name}.`,
});

const roleLetters = { follower: "F", preCandidate: "P", candidate: "C", leader: "L" } as const;

function createRoleFacet(states: readonly PartialMemberState[], showsVotes: boolean): Facet {
  const hasPreCandidate = states.some(({ role }) => role === "preCandidate");
  const roles = `Follower, ${hasPreCandidate ? "Pre-candidate, " : ""}Candidate, Leader`;
  const rest = showsVotes ? ", term and vote" : " and term";
  return {
    format({ up, role, term, vote }) {
      if (!up) return "down";
      const text = `${roleLetters[role!]} ${term}`;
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

export function createLogFacet(states: readonly PartialMemberState[], maxCellWidth: number): Facet {
  const format = ({ log, commit }: PartialMemberState): string => formatLog(log!, commit);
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

function createMembershipFacet(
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
  if (membership === undefined) return "v";
  if (membership.learners.includes(name)) return "l";

  const isNewVoter = membership.voters.includes(name);
  const isOldVoter = membership.outgoing?.voters.includes(name) ?? isNewVoter;
  if (isNewVoter && isOldVoter) return "v";
  if (isNewVoter) return "n";
  return isOldVoter ? "o" : "-";
}
