/**
 * Chooses what the cells of a counterexample's table show. A facet is shown only if the property is about
 * it, or if the variant differs from its base in it. A rollout also shows each member's version.
 */

import { compact } from "es-toolkit";

import type { Trace, TraceClaim } from "#traces/format/documents.ts";
import { selectMainDifferences } from "#traces/render/differing-steps.ts";
import {
  createLogFacet,
  createMembershipFacet,
  createRoleFacet,
} from "#traces/render/table/facets.ts";
import { computeMaxCellWidth, type Facet } from "#traces/render/table/layout.ts";
import type { TraceTimelineStep } from "#traces/render/trace-timeline.ts";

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
  steps: readonly TraceTimelineStep[],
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
