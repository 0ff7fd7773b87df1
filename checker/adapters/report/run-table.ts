/**
 * Formats a run as a table of its events, in the layout of the model's counterexamples:
 *
 *        #                                        1     2     3
 *           start                                 F 1   F 1   F 1
 *        1  3 times out, and wins term 2 with 2   .     F 2   L 2
 */

import { compact, range, uniqBy } from "es-toolkit";

import type { SavedRecovery, SavedRun, SavedState } from "#checker/adapters/failures/saved-run.ts";
import type { PartialMemberState } from "#traces/format/election-events.ts";
import { createLogFacet } from "#traces/render/table/facets.ts";
import {
  computeMaxCellWidth,
  layOutTable,
  type Facet,
  type Row,
} from "#traces/render/table/layout.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import {
  formatCountWithNoun,
  formatList,
  formatTimesOccurred,
  wrapText,
} from "#traces/util/format.ts";
import {
  applyOutcomes,
  describeStep,
  listEvents,
  placeSteps,
  stateAfter,
  stateBefore,
  type PlacedStep,
  type RunEvent,
  type States,
} from "./events.ts";

type RunRow = Row<SavedState>;

/** A recovery that fails goes on for hundreds of timeouts, and one that is not shrunk has a hundred events. */
const maxRecoveryRows = 10;
const maxEventRows = 60;
const maxLastMessages = 8;

const propertiesWithoutLogs = ["ElectionSafety", "TermMonotonic", "ElectionRounds"];

/** Returns the states in which the members have started. One whose start has failed has none of its own. */
export function listInitialStates({ setup, start }: SavedRun): States {
  const blank = { leader: false, applied: [] };
  return applyOutcomes(
    new Map(range(1, setup.members + 1).map((id) => [String(id), blank])),
    start,
  );
}

/** Returns the lines of the table and its legend. */
export function formatRunTable(run: SavedRun): string[] {
  const initial = listInitialStates(run);
  const steps = placeSteps(initial, run.steps);
  const end = steps.at(-1)?.after ?? initial;
  const rows = [
    createStatesRow("start", initial),
    ...abridge(listEvents(steps).map(toEventRow), maxEventRows),
    ...(run.recovery
      ? listRecoveryRows(run.recovery, end, run.property)
      : [createStatesRow("end", end)]),
  ];

  const states = rows.flatMap((row) => (row.kind === "remark" ? [] : [...row.after.values()]));
  const facets = selectFacets(run, states);
  const table = layOutTable(rows, { names: [...initial.keys()], facets, hasTimes: false });
  const legend = [...facets.map((facet) => facet.legend), ...describeSetup(run)].join(" ");
  return [...table, ...wrapText(legend, "  ", "  ")];
}

const createStatesRow = (text: string, after: States): RunRow => ({
  kind: "states",
  label: "",
  text,
  timeMs: null,
  after,
});

const createRemark = (text: string): RunRow => ({ kind: "remark", label: "", text });

const toEventRow = ({ text, steps }: RunEvent, position?: number): RunRow => ({
  kind: "event",
  label: position === undefined ? "" : String(position + 1),
  text,
  timeMs: null,
  before: steps[0]!.before,
  after: steps.at(-1)!.after,
});

/** Keeps the last rows, which lead to the violation. */
function abridge(rows: readonly RunRow[], maxRows: number): readonly RunRow[] {
  if (rows.length <= maxRows) return rows;
  const omitted = formatCountWithNoun(rows.length - maxRows, "event");
  return [createRemark(`(${omitted} left out)`), ...rows.slice(-maxRows)];
}

function listRecoveryRows(recovery: SavedRecovery, start: States, property: string): RunRow[] {
  const { down, omittedSteps, finalStates } = recovery;
  const absence =
    down.length === 0
      ? ""
      : `, but ${formatList(down.map(String))} ${down.length === 1 ? "stays" : "stay"} down`;
  const rows = listNotableRecoveryRows(recovery, start);
  const isAbridged = rows.length > maxRecoveryRows || omittedSteps > 0;
  const end = new Map(finalStates.map((state, i) => [String(i + 1), state]));

  return [
    createRemark(`faults stop${absence} (from here on, only elections and requests have a row)`),
    ...(property === "ElectionRounds"
      ? abridge(rows, maxEventRows)
      : rows.slice(0, maxRecoveryRows)),
    ...(isAbridged && property !== "ElectionRounds" ? [createRemark("…")] : []),
    createStatesRow("end", end),
    ...(property === "ElectionRounds" ? [] : listLastMessages(recovery)),
  ];
}

/** Lists the changes of terms and leaders, the first request of each kind, and the recovery's own marks. */
function listNotableRecoveryRows({ steps, marks }: SavedRecovery, start: States): RunRow[] {
  const placed = placeSteps(start, steps);
  const requests = placed.filter(({ op }) => !["tick", "deliver", "disconnect"].includes(op));
  const firstRequests = uniqBy(requests, ({ op, member }) => `${op} ${member}`);

  let shown = start;
  return placed.flatMap((step) => {
    const rows = marks
      .filter((mark) => mark.step === step.id)
      .map(({ text }) => createRemark(text));
    if (!firstRequests.includes(step) && !changesLeadership(step)) return rows;
    const event = { text: describeStep(step), steps: [{ ...step, before: shown }] };
    shown = step.after;
    return [...rows, toEventRow(event)];
  });
}

function changesLeadership(step: PlacedStep): boolean {
  const [before, after] = [stateBefore(step), stateAfter(step)];
  const terms = [...step.before.values()].map(({ term }) => term ?? 0);
  const sendersTerm = step.message ? terms[step.message.from - 1]! : 0;
  const campaigns = after.term! > before.term! && after.term! > sendersTerm;
  return campaigns || before.leader !== after.leader;
}

function listLastMessages({ lastMessages }: SavedRecovery): RunRow[] {
  if (lastMessages.length === 0)
    return [createRemark("In the last election timeout, nobody sends anything.")];
  const rows = lastMessages.slice(0, maxLastMessages).map(({ from, to, type, note, count }) => {
    const text = `- ${from} sends ${toPlainLine(type)} to ${to} ${formatTimesOccurred(count)}`;
    return createRemark(note === undefined ? text : `${text} (${note})`);
  });
  const rest = lastMessages.length > maxLastMessages ? [createRemark("- …")] : [];
  return [createRemark("In the last election timeout:"), ...rows, ...rest];
}

function selectFacets(run: SavedRun, states: readonly SavedState[]): Facet<SavedState>[] {
  const showsLogs = !propertiesWithoutLogs.includes(run.property);
  const hasChanges = uniqBy(states, ({ voters }) => String(voters)).length > 1;
  return compact([
    createRoleFacet(states),
    showsLogs && states.some(({ log }) => log) && createReportedLogFacet(states, run.setup.members),
    showsLogs && states.some(({ applied }) => applied.length > 0) && appliedFacet,
    hasChanges && votersFacet,
  ]);
}

function createRoleFacet(states: readonly SavedState[]): Facet<SavedState> {
  const term = states.some((state) => state.term !== undefined) ? ", and the term" : "";
  return {
    format: ({ leader, term }) => `${leader ? "L" : "F"} ${term ?? ""}`.trimEnd(),
    legend: `Cells show L for a leader or F for any other role${term}. A dot means no change.`,
  };
}

function createReportedLogFacet(states: readonly SavedState[], members: number): Facet<SavedState> {
  const facet = createLogFacet(states.map(toModelState), computeMaxCellWidth(members));
  return { ...facet, format: (state) => facet.format(toModelState(state)) };
}

function toModelState({ term, first = 1, log = [], commit }: SavedState): PartialMemberState {
  const entries = log.map((entryTerm, i) => ({ term: entryTerm, last: first + i }));
  const runs = entries.filter((entry, i) => entry.term !== entries[i + 1]?.term);
  return { term, commit, log: { base: { term: 0, last: first - 1 }, runs } } as PartialMemberState;
}

const appliedFacet: Facet<SavedState> = {
  format: ({ applied }) => `[${applied.join(" ")}]`,
  legend: "[1 2] lists the applied writes.",
  mayLoseBeginning: true,
};

const votersFacet: Facet<SavedState> = {
  format: ({ voters = [] }) => `{${voters.toSorted().join("")}}`,
  legend: "{123} lists the voters that a member knows.",
};

function describeSetup({ setup }: SavedRun): string[] {
  const spares = range(setup.voters + 1, setup.members + 1).map(String);
  return spares.length === 0
    ? []
    : [`At the start, the voters do not include ${formatList(spares, "or")}.`];
}
