/** Suggests a command that executes the statements of a module that a check never ran. */

import { differenceWith, isEqual } from "es-toolkit";

import type { RaftVariant } from "../../../model/cluster/variants.ts";
import type { CheckReport } from "../../../traces/format/documents.ts";
import { pickDefined, toCliArguments } from "../../../traces/format/options.ts";
import type { ModelOptions } from "../../../traces/format/options.ts";
import { quoteForShell } from "../../../traces/util/format.ts";
import { invariantSearch } from "../../methods/exhaustive/invariant-search.ts";
import { formatLocations, listUnreached, unchangedVacuity } from "../../check/module-coverage.ts";
import { resolveQuestions } from "../../check/questions.ts";
import { formatCommandHint } from "../../command-hint.ts";
import { Budget } from "../../explore/budget.ts";
import { resolveProperties } from "../../check/options/user-files.ts";
import { UsageError } from "../../usage-error.ts";
import { recordCoverage } from "../../variants/coverage.ts";
import type { CheckArguments } from "./narrower-command.ts";

/** Small checks, each with a kind of step that the default check lacks. */
const candidates: readonly (ModelOptions & { readonly property?: string })[] = [
  { scenario: "rejoin-far-behind" },
  { scenario: "rejoin", transfers: 1 },
  {
    scenario: "reads",
    network: "sync",
    crashes: 1,
    reads: 1,
    readRetries: 0,
    property: "LinearizableReads",
  },
  { scenario: "replace-member" },
  { scenario: "leader-crash", proposals: 1 },
  { scenario: "bootstrap", electionTick: 3, loss: 1, dup: 1 },
  { scenario: "rejoin", members: 5 },
];

/** The size of the search of each candidate. The suggested command continues the same search. */
const maxStates = 2000;

/**
 * Tries the candidates on the first module that has such statements, or whose steps never differed.
 *
 * @returns A paragraph, or no lines if no candidate reaches anything that was missing.
 */
export async function formatReachingCommand(
  { checks, results, explorations }: CheckReport,
  given: CheckArguments,
): Promise<string[]> {
  const unchanged = results.find(({ reason }) => reason === unchangedVacuity)?.variant;
  const name = unchanged ?? checks.find(({ unreached }) => unreached !== undefined)?.variant;
  const unreached = checks.find(({ variant }) => variant === name)?.unreached ?? [];
  const position = given.checks.findIndex(([first]) => first!.setup.variant.name === name);
  if (position === -1 || explorations.some(({ stopReason }) => stopReason !== null)) return [];
  const { variant } = given.checks[position]![0]!.setup;
  for (const { property = "safety", ...options } of candidates) {
    const coverage = await searchBriefly(variant, options, property);
    const missed = listUnreached(variant, coverage.statements);
    const reached = differenceWith(unreached, missed, isEqual);
    if (reached.length === 0 && (unchanged === undefined || !coverage.differs)) continue;
    const all = {
      ...pickDefined(given.modelOptions, ["preVote"]),
      ...options,
      property: [property],
    };
    const args = [given.variants[position]!, ...toCliArguments(all)].map(quoteForShell);
    return [
      "",
      `This check reaches ${reached.length > 0 ? formatLocations(reached) : "a step that the module changes"}:`,
      `  ${formatCommandHint(`check ${args.join(" ")}`)}`,
    ];
  }
  return [];
}

/** Returns the coverage of the beginning of a check's exact search. */
async function searchBriefly(variant: RaftVariant, options: ModelOptions, property: string) {
  const [search, coverage] = recordCoverage(async () => {
    const [question] = resolveQuestions(variant, options, resolveProperties([property]));
    const properties = invariantSearch.plan(question!).flat();
    await invariantSearch.run({ ...question!, properties }, new Budget({ maxStates }));
  });
  // A candidate may not apply to the module's rules, or the module may break its contract there.
  await search.catch((error: unknown) => {
    if (!(error instanceof UsageError)) throw error;
  });
  return coverage;
}
