/** Chooses what the table of a run shows of its members, and adds what a stuck cluster keeps sending. */

import { compact, range, uniqBy } from "es-toolkit";

import type { PartialMemberState } from "#traces/format/election-events.ts";
import {
  createLogFacet,
  createMembershipFacet,
  createRoleFacet,
} from "#traces/render/table/facets.ts";
import { computeMaxCellWidth, type Facet } from "#traces/render/table/layout.ts";
import { formatTimelineTable } from "#traces/render/table/timeline-table.ts";
import { getStatesAfter, type GroupedTimeline } from "#traces/render/timeline.ts";
import { formatList } from "#traces/util/format.ts";
import { buildRunTimeline, listLastMessages } from "./timeline/from-run.ts";
import type { ShownRun } from "./timeline/steps.ts";

const maxLastMessages = 8;

const propertiesOfVotes = ["ElectionSafety", "VoteOncePerTerm"];
const propertiesWithoutLogs = [...propertiesOfVotes, "TermMonotonic", "ElectionRounds"];

/** Returns the lines of the table and its legend. */
export function formatRunTable(run: ShownRun): string[] {
  const timeline = buildRunTimeline(run);
  const remarks = [...listNotes(timeline), ...remarkOnLastMessages(run)];
  return formatTimelineTable(
    timeline,
    selectRunFacets(run, timeline),
    remarks,
    describeSpares(run),
  );
}

/** Returns the number of the row that tells the step with this ID, or undefined if the run has not taken it. */
export const findEventNumber = (run: ShownRun, stepId: number): number | undefined =>
  buildRunTimeline(run).eventNumbers!.get(run.steps.findIndex(({ id }) => id === stepId));

function selectRunFacets(
  { property }: ShownRun,
  { members, initial, steps }: GroupedTimeline,
): Facet[] {
  const names = members.map(({ name }) => name);
  const states = [
    ...new Set([initial, ...steps.map(({ after }) => after)].flatMap((all) => [...all.values()])),
  ];
  const withLogs = states.filter(({ log }) => log);
  const memberships = compact(states.map(({ reported }) => reported!.membership));

  const showsVotes = propertiesOfVotes.includes(property) && states.some(({ vote }) => vote);
  const showsLogs = !propertiesWithoutLogs.includes(property);
  return compact([
    adaptLegend(createRoleFacet(states, showsVotes), states),
    showsLogs && withLogs.length > 0 && createLogFacet(withLogs, computeMaxCellWidth(names.length)),
    showsLogs && states.some(({ reported }) => reported!.writes.length > 0) && writesFacet,
    uniqBy(memberships, (each) => JSON.stringify(each)).length > 1 &&
      createMembershipFacet(states, names),
  ]);
}

/** An adapter need not report candidates. */
function adaptLegend(facet: Facet, states: readonly PartialMemberState[]): Facet {
  if (states.some(({ role }) => role === "candidate")) return facet;
  return {
    ...facet,
    legend: facet.legend.replace("Follower, Candidate, Leader", "Leader, or F for any other"),
  };
}

const writesFacet: Facet = {
  format: ({ reported }) => `[${reported!.writes.join(" ")}]`,
  legend: "[1 2] lists the applied writes.",
  mayLoseBeginning: true,
};

const listNotes = (timeline: GroupedTimeline): string[] =>
  [...getStatesAfter(timeline, timeline.steps.length - 1)].flatMap(([name, { reported }]) =>
    reported!.note === undefined ? [] : `note of member ${name}: ${reported!.note}`,
  );

function remarkOnLastMessages(run: ShownRun): string[] {
  const all = listLastMessages(run);
  if (all.length === 0) return [];
  const shown = all.length > maxLastMessages ? [...all.slice(0, maxLastMessages), "…"] : all;
  return ["In the last election timeout:", ...shown.map((text) => `- ${text}`)];
}

function describeSpares({ setup }: ShownRun): string[] {
  const spares = range(setup.voters + 1, setup.members + 1).map(String);
  return spares.length === 0
    ? []
    : [`At the start, the voters do not include ${formatList(spares, "or")}.`];
}
