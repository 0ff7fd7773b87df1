/** Compares verdicts with `--expect`. */

import type { PropertyResult, Verdict } from "../../traces/format/documents.ts";
import { eventuallyStableLeader } from "../properties/progress-properties.ts";
import {
  findProperty,
  presupposesStableLeader,
  safetyProperties,
} from "../properties/properties.ts";
import { UsageError } from "../../traces/util/usage-error.ts";
import type { Plan } from "./planned-task.ts";
import { rejectRetiredName } from "../../traces/util/retired.ts";

export type ExpectedVerdicts = ReadonlyMap<string, Verdict>;

const verdicts: readonly Verdict[] = ["holds", "violated", "unknown", "vacuous", "estimated"];

/** Lists the properties that an expectation concerns. Any one of them can meet it. */
const listNamed = (name: string): string[] =>
  name === "safety" ? safetyProperties.map((invariant) => invariant.name) : [name];

/** Returns a plan that goes on after the violations that the user expects. */
export function acceptExpectedViolations(plan: Plan, expectations: ExpectedVerdicts): Plan {
  const accepted = [...expectations.keys()]
    .flatMap(listNamed)
    .filter((name) => expectations.get(findExpectation(name, expectations)) === "violated");
  return plan.map((task) => ({ ...task, accepted }));
}

/** Marks the violations among the results of one task that its `accepted` covers. */
export const markAccepted = (
  results: readonly PropertyResult[],
  accepted: readonly string[] = [],
): PropertyResult[] =>
  attachExpectedVerdicts(results, new Map(accepted.map((name) => [name, "violated"])));

/** Tests whether a violation shows nothing more than that no leader becomes stable in its scope. */
export function followsFromLivelock(
  { variant, question, property: name, verdict, cause, start }: PropertyResult,
  results: readonly PropertyResult[],
): boolean {
  const property = findProperty(name);
  if (verdict !== "violated" || !property || property === eventuallyStableLeader) return false;
  if (cause !== undefined) return true;
  if (!presupposesStableLeader(property)) return false;
  // If the property has its own counterexample, a livelock explains that only if no execution with a
  // stable leader could violate the property.
  const needsElections = property.kind === "progress" && property.followsFromUnchangedLeader;
  const isSameScope = (other: PropertyResult) =>
    other.variant === variant && other.question === question;
  return needsElections && !start && results.some((other) => other.cause && isSameScope(other));
}

/** Returns the name under which a property may have an expectation. Its own comes first. */
const findExpectation = (property: string, expectations: ExpectedVerdicts): string =>
  !expectations.has(property) && listNamed("safety").includes(property) ? "safety" : property;

/**
 * Parses `--expect` values of the form `NAME=VERDICT`.
 *
 * @throws UsageError if a value is malformed or names a property that is not being checked.
 */
export function parseExpectedVerdicts(
  values: readonly string[],
  properties: readonly string[],
): ExpectedVerdicts {
  const expectations = new Map<string, Verdict>();
  for (const text of values) {
    const separator = text.lastIndexOf("=");
    const name = text.slice(0, separator);
    const verdict = verdicts.find((known) => known === text.slice(separator + 1));
    if (separator < 1 || verdict === undefined) {
      throw new UsageError(
        `--expect ${text}: expected NAME=VERDICT, where VERDICT is one of ${verdicts.join(", ")}.`,
      );
    }
    if (!properties.some((property) => listNamed(name).includes(property))) {
      rejectRetiredName("property", name, `--expect ${text}: `);
      const known = [...new Set(properties)].join(", ");
      throw new UsageError(
        `--expect ${text}: "${name}" is not one of the checked properties; expected one of ${known}.`,
      );
    }
    const earlier = expectations.get(name) ?? verdict;
    if (earlier !== verdict)
      throw new UsageError(`--expect ${text} conflicts with --expect ${name}=${earlier}.`);
    expectations.set(name, verdict);
  }
  return expectations;
}

/**
 * Adds `expected` to the results that have an expectation. If a property has the expected verdict
 * in one scope, the others are judged as usual. An optional result gets it only if no other result
 * about its property can meet it. Whoever expects a livelock also expects what follows from it.
 */
export function attachExpectedVerdicts<T extends PropertyResult>(
  results: readonly T[],
  expectations: ExpectedVerdicts,
): T[] {
  return results.map((result) => {
    const name = findExpectation(result.property, expectations);
    const expected = expectations.get(name);
    const expectsLivelock = expectations.get(eventuallyStableLeader.name) === "violated";
    if (expected === undefined && expectsLivelock && followsFromLivelock(result, results))
      return { ...result, expected: "violated" };
    if (expected === undefined) return result;
    const related = results.filter(
      ({ variant, property }) => variant === result.variant && listNamed(name).includes(property),
    );
    return mustMeetExpectation(result, expected, related) ? { ...result, expected } : result;
  });
}

/** @param related - The results of the same variant that could meet the expectation. */
function mustMeetExpectation(
  result: PropertyResult,
  expected: Verdict,
  related: readonly PropertyResult[],
): boolean {
  const required = related.filter(({ optional }) => !optional);
  if (required.some(({ verdict }) => verdict === expected))
    return required.includes(result) && result.verdict === expected;
  // A quick check may omit the very task that would find the violation, which leaves it undecided.
  const omitted = related.filter(({ notChecked }) => notChecked === "quick");
  if (expected === "violated" && omitted.length > 0) return omitted.includes(result);
  return required.length === 0 || required.includes(result);
}
