/**
 * Names the files of a report on an incident. Each trace has a base name, and is written twice: as
 * NAME.trace.json, and as the page NAME.html.
 *
 *     index.html               the report
 *     logs.html                the lines that it cites
 *     outage.scenario.json     the state in which the outage began
 *     incident.*, outage-2.*   the traces that match the analyzed outage, and the others
 *     prevote.*                the worst case with PreVote
 *     livelock.*, livelock-timers.*, loop-none-a.*    the counterexamples of the table and its pictures
 */

import type { OutageCheck } from "#checker/incident/diagnosis/checks.ts";
import type { Improvement } from "#checker/incident/diagnosis/improvement.ts";
import {
  findDecisiveCheck,
  ruleSuffixes,
  type Experiment,
  type Row,
} from "#checker/incident/diagnosis/remedy-checks.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";

export const indexPage = "index.html";
export const logPage = "logs.html";
export const incidentTrace = "incident";
export const preVoteTrace = "prevote";

const outageScenario = "outage.scenario.json";
const enlargedScenario = "five-members.scenario.json";

/** @param index - The outage's position among all outages, from 0. */
export const nameOutageTrace = (index: number, analyzed: number | null): string =>
  index === analyzed ? incidentTrace : `outage-${index + 1}`;

/** Returns a remedy's ID, or a name such as "with-no-lease-paper-timer" for an experiment. */
export function identifyRow(row: Row | Experiment): string {
  if ("id" in row) return row.id;
  const suffixes = row.omitted.map((rule) => ruleSuffixes[rule].replace("+", "-"));
  return `with${suffixes.join("")}`;
}

/** Names a counterexample after the first row that has it. */
export function nameLivelock(check: OutageCheck, { rows, experiments }: Improvement): string {
  const first = [...rows, ...experiments].find((row) => findDecisiveCheck(row) === check)!;
  const id = identifyRow(first);
  return id === "none" ? "livelock" : `livelock-${id}`;
}

/** Names a loop in a row's picture. It gets a letter, because the loops in the logs have numbers. */
export function nameLoop({ id }: Row, index: number): string {
  const letter = String.fromCharCode("a".charCodeAt(0) + index);
  return `loop-${id}-${letter}`;
}

/** Returns the file name of the outage's scenario, or of its enlarged copy. */
export const nameScenario = ({ cluster }: ScenarioFile, { scenario }: Improvement): string =>
  cluster!.length > scenario.cluster!.length ? enlargedScenario : outageScenario;

/** Tests whether some report could have written a file, whichever outage it was about. */
export function isReportFileName(name: string): boolean {
  if ([indexPage, logPage, outageScenario, enlargedScenario].includes(name)) return true;
  const [, base = ""] = /^(.*)\.(?:html|trace\.json)$/.exec(name) ?? [];
  if (base === incidentTrace || base === preVoteTrace) return true;
  return /^(?:outage-\d+|(?:livelock|loop)(?:-[a-z-]+)?)$/.test(base);
}
