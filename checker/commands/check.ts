/** `quorate check`: explores variants, evaluates properties, reports. */

import { mutants } from "../../model/cluster/variants.ts";
import type { Exploration, Report, Result, Trace } from "../../traces/formats/document.ts";
import { evaluateAll } from "../check/evaluate.ts";
import { propertiesAsked } from "../check/user-files.ts";
import { begun, nextOf, traceWriter, watched } from "../check/run.ts";
import type { LimitOptions, SearchRun, WriteTrace } from "../check/run.ts";
import { refuseReductions } from "../check/searches.ts";
import type { AskedProperties } from "../check/searches.ts";
import { setupOf, setupOptions, withReadsFor } from "../check/setup.ts";
import type { FlatOptions, Setup } from "../check/setup.ts";
import { propertyNamed } from "../properties/properties.ts";
import { jobFor } from "../sweep/jobs.ts";
import { commandHint } from "../usage-error.ts";
import { exitCodeOf, expectationsOf, githubOf, junitOf, linesOf, withExpectations } from "./report.ts";

export interface CheckOptions extends FlatOptions, LimitOptions {
  readonly property: readonly string[];
  readonly expect: readonly string[];
  readonly out?: string;
  readonly format: "text" | "json" | "junit" | "github";
  /** Also what each search saw, and which bounds it reached. */
  readonly verbose: boolean;
  readonly quiet: boolean;
}

export async function check(
  names: readonly string[],
  options: CheckOptions,
  out: (text: string) => void,
): Promise<number> {
  const questions = await Promise.all(names.map((name) => questionOf(name, options)));
  const asked = questions.flatMap((one) => [...one.asked.properties, ...one.asked.progress]);
  const expectations = expectationsOf(options.expect, asked.map(({ name }) => name));
  const write = options.out === undefined ? null : traceWriter(options.out);
  const traces: Trace[] = [];
  const keep: WriteTrace = (trace) => {
    traces.push(trace);
    return write === null ? null : write(trace);
  };
  const startMs = performance.now();
  const results: Result[] = [];
  const explorations: Exploration[] = [];
  await watched(options, async (given) => {
    const all = begun(given);
    for (const [at, question] of questions.entries()) {
      const run = nextOf(questions.length - at, all);
      const onViolation = violationReporter(question.name, options, question.asked, run);
      const found = await evaluateAll(question.setup, question.asked, { ...run, onViolation }, keep);
      results.push(...found.results);
      explorations.push(...found.explorations);
    }
  });
  const elapsedMs = Math.round(performance.now() - startMs);
  const states = explorations.reduce((sum, exploration) => sum + exploration.states, 0);
  const report: Report = {
    format: "quorate-report",
    version: 2,
    results: withExpectations(results, expectations),
    explorations,
    run: { elapsedMs, statesPerSecond: Math.round((1000 * states) / Math.max(1, elapsedMs)) },
  };
  const scenarios = new Map(questions.map(({ setup: { variant, scenario } }) => [variant.name, scenario]));
  const texts = {
    json: () => JSON.stringify(report, null, 1),
    junit: () => junitOf(report),
    github: () => githubOf(report),
    text: () => linesOf(report, options.out ?? null, { verbose: options.verbose, traces, scenarios }).join("\n"),
  };
  out(texts[options.format]());
  return exitCodeOf(report.results);
}

interface Question {
  readonly name: string;
  readonly setup: Setup;
  readonly asked: AskedProperties;
}

async function questionOf(name: string, options: CheckOptions): Promise<Question> {
  const given = withReadsFor(options.property, setupOptions(options));
  const setup = { ...setupOf(name, given), isNetworkOpen: (options.network ?? options.delay) === undefined };
  const asked = await propertiesAsked(propertiesFor(name, options.property));
  refuseReductions(asked, setup.regime, given.regime ?? {});
  return { name, setup, asked };
}

/** Reports a violation while the search for the others goes on, so that nobody has to wait for them. */
function violationReporter(
  name: string,
  options: CheckOptions,
  { properties }: AskedProperties,
  { progress }: SearchRun,
): NonNullable<SearchRun["onViolation"]> {
  const folder = options.out === undefined ? "" : ` --out ${options.out}`;
  return (property, depth) => {
    if (properties.length === 1 || propertyNamed(property) === null) return;
    const { command } = jobFor(property, name, options);
    progress.say(`${name}: ${property} is violated after ${depth} steps. This shows it at once:`);
    progress.say(`    ${commandHint(command)}${folder}`);
  };
}

/** A mutant is checked for the property that catches it, unless others are given. */
function propertiesFor(name: string, properties: readonly string[]): readonly string[] {
  const mutant = mutants.find((one) => one.name === name);
  return properties.length === 0 && mutant !== undefined ? [mutant.caughtBy] : properties;
}
