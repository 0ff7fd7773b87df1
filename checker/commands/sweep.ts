/** `quorate sweep`: takes known answers, asks the other questions of a plan, and prints all. */

import type { Result, Verdict } from "../../traces/schema/documents.ts";
import type { Sweep, SweepAnswer, SweepCell } from "../../traces/schema/sweep.ts";
import { progressLine } from "../check/search-context.ts";
import { safetyProperties } from "../properties/properties.ts";
import { readPlan } from "../sweep/jobs.ts";
import { askQueue, work } from "../sweep/queue.ts";
import { cutOf, rulesVersion, storeIn } from "../sweep/store.ts";
import { askThreads } from "../sweep/threads.ts";
import type { JobOutcome } from "../sweep/threads.ts";
import {
  columns,
  csvTable,
  markdownTable,
  oddsColumns,
  probability,
  terminalTable,
} from "../report/table.ts";
import type { Table } from "../report/table.ts";

export interface SweepOptions {
  readonly jobs: number;
  /** The address of a Redis; absent: threads on this machine answer. */
  readonly queue?: string;
  readonly store?: string;
  readonly format: "text" | "json" | "csv" | "md";
  readonly quiet: boolean;
}

const say = (text: string): void => void process.stderr.write(`quorate: ${text}\n`);

/** `quorate worker`: answers questions of sweeps until it is stopped. */
export const worker = async ({
  queue: url,
  jobs,
}: {
  readonly queue: string;
  readonly jobs: number;
}): Promise<void> => await work({ url, rules: rulesVersion(), say }, jobs, signalled());

/** Aborted by the first Ctrl-C or SIGTERM; a second one ends the process as usual. */
function signalled(): AbortSignal {
  const abort = new AbortController();
  for (const name of ["SIGINT", "SIGTERM"] as const) process.once(name, () => abort.abort());
  return abort.signal;
}

/** As for `compare` and `check`: 1 if something is violated, 3 if something is unknown, otherwise 0. */
export async function sweep(
  path: string,
  options: SweepOptions,
  out: (text: string) => void,
): Promise<number> {
  const found = await answered(path, options);
  const table = sweepTable(found);
  const texts = {
    json: () => JSON.stringify(found, null, 1),
    csv: () => csvTable(table),
    md: () => markdownTable(table),
    text: () => [terminalTable(table), ...remarksOn(found)].join("\n"),
  };
  out(texts[options.format]());
  const answers = found.cells.map(({ answer }) => answer);
  if (answers.some((answer) => answer !== null && isViolated(answer))) return 1;
  return answers.some((answer) => answer === null || cutOf(answer) !== null) ? 3 : 0;
}

async function answered(
  path: string,
  { jobs, queue, store: folder, quiet }: SweepOptions,
): Promise<Sweep> {
  const { plan, cells } = readPlan(path);
  const rules = rulesVersion();
  const store = storeIn(folder, rules);
  const startMs = performance.now();
  const outcomes = new Map<string, JobOutcome>();
  for (const { id } of cells) {
    const answer = store.get(id);
    if (answer !== null) outcomes.set(id, { answer });
  }
  const missing = cells.filter(({ id }) => !outcomes.has(id));
  const progress = progressLine(quiet);
  const ask =
    queue === undefined
      ? askThreads(jobs)
      : askQueue({ url: queue, rules, say: quiet ? () => undefined : say });
  const onOutcome: Parameters<typeof ask>[1] = ({ id }, outcome) => {
    outcomes.set(id, outcome);
    if (outcome.answer !== null) store.put(id, outcome.answer);
    progress.note(`${outcomes.size} of ${cells.length} questions answered`);
  };
  if (missing.length > 0) await ask(missing, onOutcome, signalled());
  progress.done();
  return {
    format: "quorate-sweep",
    version: 2,
    name: plan.name,
    ...(plan.description === undefined ? {} : { description: plan.description }),
    rules,
    cells: cells.map(({ id, fields, command }) => ({
      id,
      fields,
      command,
      answer: null,
      ...outcomes.get(id),
    })),
    run: { asked: missing.length, elapsedMs: Math.round(performance.now() - startMs) },
  };
}

function remarksOn({ cells, run = {} }: Sweep): readonly string[] {
  const failures = new Set(cells.flatMap(({ failed = [] }) => failed));
  const seconds = (Number(run["elapsedMs"]) / 1000).toFixed(1);
  return [
    ...[...failures].map((why) => `failed: ${why}`),
    `${cells.length} questions, ${run["asked"]} of them asked anew, ${seconds} s`,
  ];
}

const isViolated = (answer: SweepAnswer): boolean =>
  answer.format === "quorate-comparison"
    ? answer.rows.some(({ safety }) => safety === "violated")
    : answer.format === "quorate-report" &&
      answer.results.some(({ verdict }) => verdict === "violated");

type Found = Readonly<Record<string, string>>;

/** A row for each job: what the plan varies, and the answer. */
export function sweepTable({ cells }: Sweep): Table {
  const found = cells.map(({ answer, failed }): Found =>
    answer === null
      ? { states: failed === undefined ? "not asked" : "failed" }
      : measuresOf(answer),
  );
  const names = [
    ...new Set(cells.flatMap(({ fields }) => Object.keys(fields))),
  ] as (keyof SweepCell["fields"])[];
  const varied = names.filter((name) => new Set(cells.map(({ fields }) => fields[name])).size > 1);
  const measures = [...new Set(found.flatMap(Object.keys))];
  return {
    head: [...varied, ...measures],
    rows: cells.map(({ fields }, at) => [
      ...varied.map((name) => String(fields[name] ?? "")),
      ...measures.map((name) => found[at]?.[name] ?? ""),
    ]),
  };
}

function measuresOf(answer: SweepAnswer): Found {
  switch (answer.format) {
    case "quorate-comparison": {
      const [row] = answer.rows;
      const shown = [...columns, ...oddsColumns].filter(({ title }) => title !== "variant");
      return row === undefined
        ? {}
        : Object.fromEntries(shown.map(({ title, cell }) => [title, cell(row)]));
    }
    case "quorate-report": {
      const isSafety = ({ property }: Result): boolean =>
        safetyProperties.some(({ name }) => name === property);
      const safety = answer.results.filter(isSafety).map(({ verdict }) => verdict);
      const others = answer.results.filter((result) => !isSafety(result));
      const states = answer.explorations.reduce((sum, exploration) => sum + exploration.states, 0);
      const worst =
        (["violated", "unknown"] as const).find((verdict) => safety.includes(verdict)) ?? "holds";
      return {
        ...(safety.length === 0 ? {} : { safety: worst }),
        ...Object.fromEntries(others.map((result) => [result.property, worstCase(result)])),
        states: `${states.toLocaleString("en")}${cutOf(answer) === null ? "" : " (incomplete)"}`,
      };
    }
    case "quorate-odds": {
      const seconds = (ticks: number | null): string =>
        ticks === null ? "–" : ((ticks * answer.tickMs) / 1000).toFixed(2);
      return {
        "mean s": seconds(answer.meanTicks),
        "p99 s": seconds(answer.p99Ticks),
        "P(≥ 13 s)": probability(answer.atLeast?.[0]?.probability ?? null),
      };
    }
  }
}

const worstCase = ({ verdict, worst }: Result): Verdict | string =>
  verdict === "unknown" || worst === undefined ? verdict : String(worst);
