/**
 * `quorate incident`: why the incident took 13 seconds, and the proof that PreVote prevents it, on one
 * screen. All figures are computed in this run, but for what is called recorded, which takes minutes.
 */

import { fileURLToPath } from "node:url";

import { explain } from "../../traces/explain/explain.ts";
import type { Explanation } from "../../traces/explain/explanation.ts";
import { wrapped } from "../../traces/explain/text.ts";
import type { Odds, Result, Trace } from "../../traces/formats/document.ts";
import { traceFileName, writeDocument, writeWhole } from "../../traces/formats/write.ts";
import type { History } from "../../traces/history/history.ts";
import { readHistory } from "../../traces/history/read-history.ts";
import type { LinkOnPage } from "../../traces/viewer/page.tsx";
import { evaluateAll } from "../check/evaluate.ts";
import { incidentSeconds, oddsOf } from "../check/odds.ts";
import { watched } from "../check/run.ts";
import type { SearchRun } from "../check/run.ts";
import { setupOf } from "../check/setup.ts";
import { propertiesNamed } from "../check/user-files.ts";
import { isSource } from "../explore/worker-entry.ts";
import { commandHint, valid } from "../usage-error.ts";
import { colours } from "./terminal.ts";
import { exitCodeOf } from "../report/expectations.ts";
import { terminalTable } from "./table.ts";

export interface IncidentOptions {
  /** The folder for traces and pages. */
  readonly out: string;
  /** Search again for what is recorded. */
  readonly full: boolean;
  readonly quiet: boolean;
}

/** The log of the incident: in the repository, or beside the program in its package. */
const log = fileURLToPath(
  new URL(isSource ? "../../test/logs/samples/incident.txt" : "incident.txt", import.meta.url),
);

/** Exit code 0: PreVote is proved to prevent the incident; 1: it does not; 3: the search was stopped. */
export async function incident(
  { out: folder, full, quiet }: IncidentOptions,
  out: (text: string) => void,
): Promise<number> {
  const count = full ? steps + 2 : steps;
  return await watched({ quiet }, async (run) => {
    const history = valid(await readHistory([log]));
    const explanation = explain(history, { ask: null });
    const proof = await proved(0, counted(run, 1, count, "PreVote from the start"));
    const found: Row[] = [];
    for (const [at, rules] of compared.entries()) {
      found.push(await rowOf(rules, counted(run, at + 2, count, `${rules.title}, a higher term comes back`)));
    }
    const further = (step: number, title: string): SearchRun => counted(run, steps - 1 + step, count, title);
    const late = full ? await lateFound(further) : recorded;
    run.progress.note(`${count} of ${count}: writing pages`);
    const page = await writePages(folder, history, explanation, found);
    run.progress.done();
    const parts = [why(history, explanation), cure(proof, late), tableOf(found, late), more(page, full)];
    out(parts.map((lines) => lines.join("\n")).join("\n\n"));
    return exitCodeOf(proof.results);
  });
}

const paragraph = (text: string): readonly string[] => wrapped(text, "  ", "  ", 79);

/* Progress: one line that knows its total. */

/** The rules that are compared once a higher term has come back. */
export const compared = [
  { variant: "etcd-3.1.4", title: "etcd 3.1.4" },
  { variant: "etcd-3.4", title: "etcd 3.4" },
  { variant: "etcd-3.4+prevote", title: "etcd 3.4 --pre-vote" },
] as const;

/** The proof, a row for each of the rules, the pages. */
const steps = compared.length + 2;

function counted(run: SearchRun, step: number, count: number, title: string): SearchRun {
  const show: SearchRun["progress"]["show"] = (_, { states }) =>
    run.progress.note(`${step} of ${count}: ${title}, ${states.toLocaleString("en")} states`);
  return { ...run, progress: { ...run.progress, show } };
}

/* Why it took so long: from the logs. */

function why({ members }: History, { episodes }: Explanation): readonly string[] {
  const depositions = episodes.flatMap((episode) => episode.stepDowns);
  const [first] = depositions;
  const back = members.find(({ name }) => name === first?.cause?.from);
  if (first === undefined || back === undefined) throw new Error(`${log}: shows nobody who deposes a leader`);
  const seconds = ((depositions.at(-1)?.atMs ?? 0) - (first.atMs ?? 0)) / 1000;
  // Voters refuse a candidate whose log is behind, once they have its term.
  const lost = new Set(
    members.flatMap(({ raft }) =>
      raft.flatMap(({ said }) =>
        said.kind === "rejectedVote" && said.fields.from === back.id ? [said.fields.term] : [],
      ),
    ),
  );
  return [
    colours.bold(`Why did it take ${incidentSeconds} seconds?`),
    ...paragraph(
      `${back.name} had been cut off, and came back ${first.newTerm - first.term} term ahead. Its term deposed ` +
        `${depositions.length} leaders in ${Math.round(seconds)} s. Then it lost ${lost.size} elections, as its log ` +
        "was behind, and each delayed the others.",
    ),
  ];
}

/* The proof: the same cluster with PreVote, from before mn-1 is cut off. */

interface Proof {
  readonly results: readonly Result[];
  readonly states: number;
}

/** `delay`: how many ticks late a message may be. */
async function proved(delay: number, run: SearchRun): Promise<Proof> {
  const setup = setupOf("etcd-3.4+prevote", { scenario: "partition", regime: { delay } });
  const asked = propertiesNamed(["EventuallyStableLeader", "StepDowns", "ElectionRounds"]);
  const { results, explorations } = await evaluateAll(setup, asked, run);
  return { results, states: explorations.reduce((sum, { states }) => sum + states, 0) };
}

const isWhole = ({ results }: Proof): boolean =>
  results.every(({ verdict, worst = 0 }) => verdict === "holds" && worst === 0);

function cure(proof: Proof, late: Late): readonly string[] {
  const states = `${proof.states.toLocaleString("en")} states`;
  const says = isWhole(proof)
    ? "Yes: with etcd 3.4 or later and --pre-vote, the default from 3.5 on. Then mn-1 never raises its term " +
      "while it is away, so nobody campaigns and no leader is deposed. Proved for every order of messages, " +
      `ticks, one cut and one reboot (${states})${late.isProved ? `; also with messages a tick late${late.source}` : ""}.`
    : `Not decided: the search ended after ${states}.`;
  return [colours.bold("Can it be improved?"), ...paragraph(says)];
}

/* What takes minutes to find. */

/** With PreVote, if messages may be late. */
interface Late {
  /** Is the cluster undisturbed if mn-1 had PreVote from the start? */
  readonly isProved: boolean;
  /** Is there a bound on the time if a higher term has come back? */
  readonly isBounded: boolean;
  readonly source: string;
}

/** What `incident --full` finds; test/commands/incident.test.ts compares. */
export const recorded: Late = { isProved: true, isBounded: false, source: " (recorded)" };

async function lateFound(stepped: (step: number, title: string) => SearchRun): Promise<Late> {
  const proof = await proved(1, stepped(1, "PreVote from the start, late messages"));
  const run = stepped(2, "PreVote, a higher term comes back, late messages");
  const { results } = await evaluateAll(setupOf("etcd-3.4+prevote"), propertiesNamed(["EventuallyStableLeader"]), run);
  return { isProved: isWhole(proof), isBounded: results.every(({ verdict }) => verdict === "holds"), source: "" };
}

/* If a higher term has come back all the same. */

interface Row {
  readonly title: string;
  readonly odds: Odds;
  /** Ticks until the stable leader's election, at worst. */
  readonly worst: Result["worst"];
  /** A cycle that goes on for ever, or an execution that takes longest. */
  readonly trace: Trace | null;
}

/** With messages that arrive before any clock ticks, as odds assume. */
async function rowOf({ variant, title }: (typeof compared)[number], run: SearchRun): Promise<Row> {
  const setup = setupOf(variant, { regime: { delay: "sync" } });
  const traces: Trace[] = [];
  const keep = (trace: Trace): null => {
    traces.push(trace);
    return null;
  };
  const { results } = await evaluateAll(setup, propertiesNamed(["StepDowns", "TimeToStableLeader"]), run, keep);
  const trace = traces.find(({ kind }) => kind === "lasso") ?? traces.at(-1) ?? null;
  const worst = results.find(({ property }) => property === "TimeToStableLeader")?.worst;
  return { title, odds: oddsOf(setup), worst, trace };
}

const secondsOf = (ticks: number, { tickMs }: Odds): string => `${((ticks * tickMs) / 1000).toFixed(1)} s`;

const worstText = ({ worst, odds }: Row): string =>
  worst === undefined ? "not decided" : worst === "unbounded" ? "no bound" : secondsOf(worst, odds);

/** "1 in 900" */
export const rarity = (probability: number): string =>
  probability === 0 ? "never" : `1 in ${Number((1 / probability).toPrecision(2)).toLocaleString("en")}`;

function tableOf(found: readonly Row[], late: Late): readonly string[] {
  const rows = found.map((row) => {
    const { meanTicks, atLeast = [] } = row.odds;
    const [{ probability } = { probability: 0 }] = atLeast;
    return [`  ${row.title}`, meanTicks === null ? "-" : secondsOf(meanTicks, row.odds), worstText(row), rarity(probability)];
  });
  const head = ["  until a leader stays", "on average", "at worst", `${incidentSeconds} s or more`];
  return [
    colours.bold("And if a higher term comes back all the same?"),
    ...terminalTable({ head, rows }).split("\n"),
    ...paragraph(
      "So it is if every message arrives before any clock ticks. If messages may be later, there is " +
        `${late.isBounded ? "still a" : "no"} bound with PreVote${late.isBounded ? "" : " either"}${late.source}.`,
    ),
  ];
}

/* Where to look further. */

const more = (page: string, full: boolean): readonly string[] => [
  `Traces to step through, also as JSON: ${page}`,
  `The proof alone${full ? "" : "; and this with all that is recorded, in some minutes"}:`,
  `  ${commandHint("check etcd-3.4+prevote --scenario partition \\")}`,
  '    --delay 0 --property "EventuallyStableLeader,StepDowns,ElectionRounds"',
  ...(full ? [] : [`  ${commandHint("incident --full")}`]),
];

/** Each trace as JSON and as a page, the logs as a page, and an index of them all, whose path it returns. */
async function writePages(
  folder: string,
  history: History,
  explanation: Explanation,
  found: readonly Row[],
): Promise<string> {
  const { explanationPage, linksPage, tracePage } = await import("../../traces/viewer/page.tsx");
  valid(writeWhole(folder, "logs.html", await explanationPage(history, explanation)));
  const links: LinkOnPage[] = [
    { title: "The incident", says: "What the members' logs show, line by line.", page: "logs.html", json: null },
  ];
  for (const row of found) {
    if (row.trace === null) continue;
    const json = traceFileName(row.trace);
    const page = json.replace(/\.trace\.json$/, ".html");
    valid(writeDocument(folder, json, row.trace));
    valid(writeWhole(folder, page, await tracePage(row.trace)));
    links.push({ title: row.title, says: `A leader that stays, at worst: ${worstText(row)}.`, page, json });
  }
  const title = `Why did it take ${incidentSeconds} seconds?`;
  return valid(writeWhole(folder, "index.html", await linksPage(title, links)));
}
