/**
 * Words the section "Assumed": the bounds of the searches, proofs and simulations that a screen cites.
 *
 * Each task brings its bounds as clauses (see plan/assumptions.ts). Most are shared, so we state each
 * one for the widest group of tasks that all have it:
 *
 *     The election timeout is 1.5 s.                                 (all tasks)
 *     In the search, messages are instant.                           (all tasks of one method)
 *     For etcd-3.4 with members=5, the cluster has 5 members.        (all tasks of one row)
 *     In the search for Safety of etcd-3.4, no client writes.        (the rest)
 */

import { difference, intersection } from "es-toolkit";

import {
  anyTimers,
  summarizeDelay,
  summarizeSize,
  summarizeTimeout,
} from "#checker/plan/assumptions/model.ts";
import type { SearchedResult } from "#checker/plan/task-result.ts";
import type { TaskSummary } from "#checker/reports/check-schema.ts";
import { groupToMap } from "#traces/util/group.ts";
import type { Citation } from "./citations.ts";
import { toSentence } from "./layout.ts";
import { attributeRemarks, nameCells } from "./rows.ts";

/** A citation, with those of its bounds that no sentence has stated yet. */
interface Unstated {
  readonly row: string;
  readonly column: string;
  /** Names the task, as in "the simulation". */
  readonly method: string;
  readonly bounds: readonly string[];
}

/** A sweep can have hundreds of rows. Beyond this many sentences about rows, we point to the JSON. */
const maxSentencesAboutRows = 6;

/** Returns the paragraphs of the section. `allRows` has one label unless the screen is a comparison. */
export function describeAssumed(
  citations: readonly Citation[],
  allRows: readonly string[],
): string[] {
  const isComparison = allRows.length > 1;
  const all = citations.map(({ column, result }) => ({
    row: result.variant,
    column,
    method: nameMethod(result.task, isComparison),
    bounds: [...selectBounds(result), ...listImpliedBounds(result.task, citations)],
  }));

  const ofAll = takeSharedBounds(all, () => "all");
  const ofMethods = takeSharedBounds(ofAll.rest, ({ method }) => method);
  const ofRows = takeSharedBounds(ofMethods.rest, ({ row }) => row);

  const general = [
    ...ofAll.shared.map(({ bounds }) => bounds.map(toSentence).join(" ")),
    ...ofMethods.shared.map(({ key, bounds }) => stateBounds(key, bounds)),
  ];
  if (citations.some(boundsRoundsWithoutLatency)) general.push(roundsExplanation);
  const remarks = ofRows.shared.map(({ key, bounds }) => ({ row: key, text: joinClauses(bounds) }));
  const particular = [...attributeRemarks(remarks, allRows), ...stateRest(ofRows.rest, allRows)];

  if (isComparison && particular.length > maxSentencesAboutRows)
    return [...general, "Each row has further bounds, which --json lists."];
  return [...general, ...particular];
}

/** Whoever knows Raft expects that votes can split again and again, and so would doubt "at most 1". */
const roundsExplanation =
  "A round is one member's campaign, and pre-votes do not count. Instant messages rule out the split votes that latency can cause.";

const boundsRoundsWithoutLatency = ({ result: { property, verdict, task } }: Citation): boolean =>
  /^ElectionRounds\b/.test(property) && verdict === "holds" && task.network.delay === "sync";

/**
 * The check adds some scenarios only to look for a known bug. If it finds the bug, the limits of that search
 * no longer matter. The reader still needs to know in what cluster, and on what network, the bug occurs.
 */
function selectBounds({ task, role, verdict }: SearchedResult): readonly string[] {
  const hasFoundBug = task.kind === "scenario" && role === "added" && verdict === "violated";
  if (!hasFoundBug) return task.assumptions.brief;
  return [summarizeSize(task.scenarioSettings.members), summarizeDelay(task.network.delay)];
}

/**
 * The proof of safety usually covers every election timeout, and so names none. It is then also valid for
 * the timeout of the other tasks, which lets the screen state that timeout once for all of them.
 */
function listImpliedBounds(task: TaskSummary, citations: readonly Citation[]): string[] {
  if (task.kind !== "anyNetwork" || task.assumptions.clocks !== anyTimers) return [];

  const others = citations
    .map(({ result }) => result.task)
    .filter(({ kind }) => kind !== "anyNetwork");
  const [first] = others;
  if (first === undefined) return [];

  const timeout = summarizeTimeout(first.scenarioSettings);
  const isShared = others.every(({ assumptions }) => assumptions.brief.includes(timeout));
  return isShared ? [timeout] : [];
}

function nameMethod({ kind, label }: TaskSummary, isComparison: boolean): string {
  switch (kind) {
    case "scenario":
      // In a comparison, each row may have a scenario of its own. "Checked" names them.
      return isComparison ? "the search" : `the search of ${label}`;
    case "everydayFault":
      return "the search of an everyday fault";
    case "anyNetwork":
      return "the proof of safety";
    case "anyState":
      return "the proof of a stable leader";
    case "latency":
      return "the simulation";
    case "sample":
      return "the random search";
    case "starts":
      return "the search from random initial states";
    case "trace":
      return "the replay";
  }
}

/** Groups citations by a key, and separates the bounds that a whole group has from the rest. */
function takeSharedBounds(citations: readonly Unstated[], getKey: (each: Unstated) => string) {
  const shared: { key: string; bounds: readonly string[] }[] = [];
  const rest: Unstated[] = [];

  for (const [key, group] of groupToMap(citations, getKey)) {
    const bounds = group.map((each) => each.bounds).reduce((a, b) => intersection(a, b));
    if (bounds.length > 0) shared.push({ key, bounds });
    rest.push(...group.map((each) => ({ ...each, bounds: difference(each.bounds, bounds) })));
  }
  return { shared, rest };
}

/** States the bounds that apply only to some cells. */
function stateRest(citations: readonly Unstated[], allRows: readonly string[]): string[] {
  const bounded = citations.filter(({ bounds }) => bounds.length > 0);
  const groups = groupToMap(bounded, ({ method, bounds }) => JSON.stringify([method, bounds]));

  return [...groups.values()].flatMap((alike) => {
    const { method, bounds } = alike[0]!;
    return nameCells(alike, allRows).map((cells) => stateBounds(`${method} for ${cells}`, bounds));
  });
}

const stateBounds = (method: string, bounds: readonly string[]): string =>
  toSentence(`in ${method}, ${joinClauses(bounds)}`);

const maxClausesPerSentence = 4;

/** Joins clauses as "a, b, and c". If that would be hard to read, each later clause becomes a sentence. */
function joinClauses(clauses: readonly string[]): string {
  const [first = "", ...rest] = clauses;
  if (rest.length === 0) return first;

  const hasCommas = clauses.some((clause) => clause.includes(", "));
  if (hasCommas || clauses.length > maxClausesPerSentence)
    return [`${first}.`, ...rest.map(toSentence)].join(" ");
  return `${clauses.slice(0, -1).join(", ")}, and ${clauses.at(-1)}`;
}
