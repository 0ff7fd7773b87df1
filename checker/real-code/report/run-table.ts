/**
 * Formats a failing run of real code as a table of numbered events. For example:
 *
 *     Events
 *        9  A client writes v1 to n2. n2 appends index 5, commits index 5 and acknowledges v1.
 *             n2: log t1 t2 t2 t3 t3, last index 5; commit index 5; applied [v1]
 *       10  A client reads from n1. n1 serves a read with the result [].
 *           VIOLATION: n1 serves a read with the result [], which lacks v1. This contradicts
 *           event 9, where n2 acknowledges v1.
 *
 * The layout is the same as for a counterexample of the model (traces/render/table).
 */

import { compact, range, uniqBy } from "es-toolkit";

import { labelMembers } from "#checker/real-code/run/labels.ts";
import {
  createHeading,
  createRemark,
  createStateRows,
  layOutTable,
  type StateField,
  type TableRow,
} from "#traces/render/table/layout.ts";
import {
  commitField,
  logField,
  membershipField,
  roleField,
  voteField,
} from "#traces/render/table/state-fields.ts";
import { listTimelineRows } from "#traces/render/table/timeline-table.ts";
import {
  createViolationRemark,
  describeContradiction,
} from "#traces/render/table/violation-remark.ts";
import {
  getStatesAfter,
  type ExplainedViolation,
  type GroupedTimeline,
  type MemberStatesByName,
} from "#traces/render/timeline.ts";
import { formatWrittenValues } from "#traces/render/values.ts";
import { listLastMessages } from "./timeline/diagnose.ts";
import { explainRun } from "./timeline/explain.ts";
import { buildRunTimeline } from "./timeline/from-run.ts";
import { recheckRun } from "./timeline/involved-members.ts";
import { mayHideCandidates, type ShownRun } from "./timeline/steps.ts";

const maxLastMessages = 8;

export function formatRunTable(run: ShownRun): string[] {
  const timeline = buildRunTimeline(run);
  const violation = explainRun(run, timeline, recheckRun(run));
  const citedSteps = violation.involvedMembers.flatMap(({ step }) => step?.index ?? []);
  const finalStates = getStatesAfter(timeline, timeline.steps.length - 1);

  const rows = [
    ...createStateRows("Initial state", timeline.initial),
    ...listStandbyRows(run),
    createHeading("Events"),
    ...listTimelineRows(timeline, citedSteps),
    ...listViolationRows(violation, timeline),
    ...createStateRows("Final state", finalStates),
    ...listNoteRows(finalStates),
    ...listLastMessageRows(run),
  ];
  return layOutTable(rows, selectRunFields(run, timeline));
}

/** Returns the number of the event that includes the step with this ID, or undefined if the run lacks that step. */
export const findEventNumber = (run: ShownRun, stepId: number): number | undefined =>
  buildRunTimeline(run).eventNumbers!.get(run.steps.findIndex(({ id }) => id === stepId));

function listViolationRows(violation: ExplainedViolation, timeline: GroupedTimeline): TableRow[] {
  const { step, causes, conclusion, involvedMembers } = violation;
  if (causes === undefined)
    return [createViolationRemark(describeContradiction(violation, step, timeline.eventNumbers!))];

  // A cluster that is stuck contradicts no earlier event, so we diagnose its final state instead.
  return [
    createViolationRemark(conclusion!.text),
    ...involvedMembers.map(({ member, text }) => createRemark(`- ${member} ${text}.`)),
  ];
}

const propertiesOfVotes = ["ElectionSafety", "VoteOncePerTerm"];
const propertiesWithoutLogs = [...propertiesOfVotes, "TermMonotonic", "ElectionRounds"];

/** Selects the fields that the adapter reports, and that can matter for the violated property. */
function selectRunFields(run: ShownRun, { initial, steps }: GroupedTimeline): StateField[] {
  const states = [initial, ...steps.map(({ after }) => after)].flatMap((all) => [...all.values()]);
  const memberships = compact([...new Set(states)].map(({ reported }) => reported!.membership));

  const isAboutLogs = !propertiesWithoutLogs.includes(run.property);
  return compact([
    mayHideCandidates(run) ? leaderOnlyRoleField : roleField,
    propertiesOfVotes.includes(run.property) && states.some(({ vote }) => vote) && voteField,
    isAboutLogs && states.some(({ log }) => log) && logField,
    isAboutLogs && states.some(({ commit }) => commit !== undefined) && commitField,
    isAboutLogs && states.some(({ reported }) => reported!.writes.length > 0) && appliedField,
    uniqBy(memberships, (each) => JSON.stringify(each)).length > 1 && membershipField,
  ]);
}

const leaderOnlyRoleField: StateField = {
  format: (state) => roleField.format(state).replace("follower", "non-leader"),
};

const appliedField: StateField = {
  format: ({ reported }) => `applied [${formatWrittenValues(reported!.writes)}]`,
};

function listStandbyRows({ setup }: ShownRun): TableRow[] {
  const standby = range(setup.voters + 1, setup.members + 1);
  if (standby.length === 0) return [];
  const verb = standby.length === 1 ? "has" : "have";
  return [createRemark(`${labelMembers(standby)} ${verb} not been added to the cluster yet.`)];
}

function listNoteRows(states: MemberStatesByName): TableRow[] {
  return [...states].flatMap(([name, { reported }]) =>
    reported!.note === undefined
      ? []
      : createRemark(`Adapter's note on ${name}: ${reported!.note}`),
  );
}

function listLastMessageRows(run: ShownRun): TableRow[] {
  const all = listLastMessages(run);
  if (all.length === 0) return [];
  const shown = all.length > maxLastMessages ? [...all.slice(0, maxLastMessages), "…"] : all;
  return [
    createHeading("Messages during the last election timeout"),
    ...shown.map((text) => createRemark(text)),
  ];
}
