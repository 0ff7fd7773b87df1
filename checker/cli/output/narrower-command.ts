/** Suggests what to run next after a limit has left properties undecided. */

import { uniq } from "es-toolkit";

import type { CheckReport, PropertyResult } from "../../../traces/format/documents.ts";
import {
  toCliArguments,
  type ModelOptions,
  type SearchLimitOptions,
} from "../../../traces/format/options.ts";
import { quoteForShell } from "../../../traces/util/format.ts";
import { isSafetyResult } from "../../check/expectations.ts";
import { defaultMaxSeconds } from "../../check/limits.ts";
import type { Question } from "../../methods/method.ts";
import { formatCommandHint } from "../../command-hint.ts";
import { findProperty } from "../../properties/properties.ts";

/** The arguments of `quorate check`, and the questions for each of its variants. */
interface CheckArguments extends SearchLimitOptions {
  readonly variants: readonly string[];
  readonly checks: readonly (readonly Question[])[];
  readonly modelOptions: ModelOptions;
  readonly property: readonly string[];
}

/**
 * Returns a paragraph about the first variant that a limit stopped, or no lines if there is none.
 * Every option that the user gave for the model is part of the question, so the command keeps it.
 */
export function formatNarrowerCommand(report: CheckReport, given: CheckArguments): string[] {
  const listStops = ({ variant, scope, method }: PropertyResult) =>
    report.explorations
      .filter((run) => run.variant === variant && run.scope === scope && run.method === method)
      .flatMap(({ stopReason }) => stopReason ?? []);
  const undecided = report.results.filter(
    (result) => result.verdict === "unknown" && !result.optional && listStops(result).length > 0,
  );
  const position = given.checks.findIndex(
    ([question]) => question!.setup.variant.name === undecided[0]?.variant,
  );
  if (position === -1) return [];
  const variant = given.variants[position]!;
  const results = undecided.filter((result) => result.variant === undecided[0]!.variant);
  const properties = uniq(given.checks[position]!.flatMap(({ properties }) => properties)).filter(
    ({ name }) => results.some(({ property }) => property === name),
  );
  // A property from a file can be named only by that file, and only a default check has a sample.
  const sample = given.checks[position]!.find(({ scope }) => scope.kind === "sample");
  const keepsProperties =
    properties.some(({ name }) => findProperty(name) === null) ||
    results.some(({ scope }) => scope === sample?.scopeName);
  const names = keepsProperties
    ? given.property
    : uniq(results.map((result) => (isSafetyResult(result) ? "safety" : result.property)));
  const { modelOptions, maxSeconds = defaultMaxSeconds } = given;
  const stops = results.flatMap(listStops);
  // The length of the logs on any network is the only bound that the check chooses by itself.
  const anyNetwork = given.checks[position]!.find(({ scope }) => scope.kind === "anyNetwork");
  const isNarrower =
    modelOptions.maxEntries === undefined &&
    results.every(({ scope }) => scope === anyNetwork?.scopeName);
  if (!isNarrower && stops.includes("memory")) return [];
  const needsTime = !isNarrower && stops.includes("time");
  const seconds = needsTime ? Math.max(defaultMaxSeconds, 10 * maxSeconds) : maxSeconds;
  const options = {
    ...modelOptions,
    ...(isNarrower && { maxEntries: 1 }),
    ...(names.length > 0 && { property: names }),
    ...(seconds !== defaultMaxSeconds && { maxSeconds: seconds }),
  };
  const isInterrupted = stops.every((stop) => stop === "interrupted");
  const purpose = isInterrupted ? "To run it again:" : "To continue with higher limits:";
  const args = [variant, ...toCliArguments(options)];
  return [
    "",
    isNarrower ? "With shorter logs, the check is more likely to finish:" : purpose,
    `  ${formatCommandHint(`check ${args.map(quoteForShell).join(" ")}`)}`,
  ];
}
