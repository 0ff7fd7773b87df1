/** Suggests what to run next after a limit has left properties undecided. */

import { isEqual, uniq } from "es-toolkit";

import type { CheckReport } from "../../../traces/format/documents.ts";
import { toCliArguments } from "../../../traces/format/options.ts";
import type { ModelOptions, SearchLimitOptions } from "../../../traces/format/options.ts";
import { quoteForShell } from "../../../traces/util/format.ts";
import { isSafetyResult } from "../../check/expectations.ts";
import { defaultMaxSeconds } from "../../check/limits.ts";
import type { Question } from "../../methods/method.ts";
import { narrowOptions } from "../../check/narrowing.ts";
import { formatCommandHint } from "../../command-hint.ts";
import { findProperty } from "../../properties/properties.ts";

/** The arguments of `quorate check`, and the questions for each of its variants. */
interface CheckArguments extends SearchLimitOptions {
  readonly variants: readonly string[];
  readonly checks: readonly (readonly Question[])[];
  readonly modelOptions: ModelOptions;
  readonly property: readonly string[];
}

/** Returns a paragraph about the first variant that a limit stopped, or no lines if there is none. */
export function formatNarrowerCommand(report: CheckReport, given: CheckArguments): string[] {
  const undecided = report.results.filter(
    ({ variant, scope, verdict, optional }) =>
      verdict === "unknown" &&
      !optional &&
      report.explorations.some(
        (search) =>
          search.variant === variant && search.scope === scope && search.stopReason !== null,
      ),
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
  const options = narrowOptions(variant, given.modelOptions, properties) ?? given.modelOptions;
  const isNarrower = !isEqual(toCliArguments(options), toCliArguments(given.modelOptions));
  const { maxSeconds = defaultMaxSeconds, maxStates } = given;
  const isSameLimit = maxSeconds >= defaultMaxSeconds && maxStates === undefined;
  const longer = !isNarrower && isSameLimit ? { maxSeconds: 10 * maxSeconds } : {};
  const args = [
    variant,
    ...toCliArguments({ ...options, ...(names.length > 0 && { property: names }), ...longer }),
  ];
  return [
    "",
    isNarrower ? "This smaller check is likely to finish:" : "To continue with higher limits:",
    `  ${formatCommandHint(`check ${args.map(quoteForShell).join(" ")}`)}`,
  ];
}
