/**
 * Chooses which parts of the members' states a counterexample's table shows.
 *
 * Showing everything would hide what matters. For example, a livelock of elections needs only roles and
 * terms. So a field appears only if the property is about it, or if the variant differs from its base
 * variant in it. A rolling upgrade also shows each member's version.
 */

import { compact } from "es-toolkit";

import type { Trace, TraceClaim } from "#traces/format/documents.ts";
import { selectMainDifferences } from "#traces/render/differing-steps.ts";
import type { StateField } from "#traces/render/table/layout.ts";
import {
  commitField,
  logField,
  membershipField,
  roleField,
  voteField,
} from "#traces/render/table/state-fields.ts";
import type { TraceTimelineStep } from "#traces/render/trace-timeline.ts";

export function selectStateFields(
  { claim, initial, rollout }: Trace,
  steps: readonly TraceTimelineStep[],
): StateField[] {
  const differingFields = steps
    .flatMap(({ traceStep }) => selectMainDifferences(traceStep))
    .map(({ field }) => field);

  const showsMembership = Object.values(initial.members).some(({ log }) => log.base.membership);
  const showsVotes =
    (voteProperties.includes(claim.property) && !showsMembership) ||
    differingFields.includes("vote");
  // Membership changes are entries of the log, and the reply to a vote request depends on the log.
  const showsLogs =
    showsMembership ||
    isAboutLogs(claim) ||
    differingFields.some((field) => /^(log|commit|Msg(Pre)?Vote)/.test(field));

  return compact([
    roleField,
    showsVotes && voteField,
    showsLogs && logField,
    showsLogs && commitField,
    showsMembership && membershipField,
    rollout && createVersionField(rollout),
  ]);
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

const createVersionField = ({ from, to }: NonNullable<Trace["rollout"]>): StateField => ({
  format: ({ version }) => `${version} version`,
  footnote: `The old version is ${from.name}, and the new version is ${to.name}.`,
});
