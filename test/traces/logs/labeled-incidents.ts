/**
 * Reads incidents that are labeled with their expected diagnosis, and compares an actual diagnosis
 * with the expected one.
 */

import { readFileSync } from "node:fs";
import { brotliDecompressSync } from "node:zlib";

import type { Diagnosis } from "../../../traces/schema/explanation.ts";

/**
 * The expected diagnosis of an incident. Fields that are absent are not checked. A string of the
 * form `a|b` matches either value.
 */
interface Expectation {
  readonly leader?: Partial<Record<keyof Diagnosis["leader"], string | number | null>>;
  readonly causeKind?: readonly string[];
  readonly causeMembers?: readonly string[];
  readonly reason?: string;
  readonly mustAdvise?: readonly string[];
  readonly mustNotAdvise?: readonly string[];
  /** Case-insensitive patterns that the summary must not match. */
  readonly mustSayNothingLike?: readonly string[];
}

interface LabeledIncident {
  readonly name: string;
  /** A description of the incident that justifies the expected diagnosis. */
  readonly why: string;
  readonly expect: Expectation;
  readonly logs: readonly { readonly name: string; readonly text: string }[];
}

/** Reads a Brotli-compressed JSON array of labeled incidents. */
export function readLabeledIncidents(file: string | URL): LabeledIncident[] {
  return JSON.parse(brotliDecompressSync(readFileSync(file)).toString()) as LabeledIncident[];
}

const accepts = (wanted: unknown, actual: unknown): boolean =>
  String(wanted).toLowerCase().split("|").includes(String(actual).toLowerCase());

/** Describes each difference between a diagnosis and the expectation. */
export function listDiagnosisMismatches(
  { leader, cause, actions, summary }: Diagnosis,
  expected: Expectation,
): string[] {
  const mismatches: string[] = [];
  const compare = (field: string, wanted: unknown, actual: unknown): void => {
    if (wanted !== undefined && !accepts(wanted, actual))
      mismatches.push(`${field} is ${String(actual)}, expected ${JSON.stringify(wanted)}`);
  };
  for (const field of ["state", "member", "term"] as const)
    compare(`leader.${field}`, expected.leader?.[field], leader[field]);
  compare("kind", expected.causeKind?.join("|"), cause.kind);
  compare("reason", expected.reason, cause.reason);
  const members = expected.causeMembers ?? cause.members;
  if (
    members.length !== cause.members.length ||
    !members.every((wanted) => cause.members.some((name) => accepts(wanted, name)))
  )
    mismatches.push(`blames ${cause.members.join()}, expected ${members.join()}`);
  const advises = (wanted: string): boolean => actions.some(({ kind }) => accepts(wanted, kind));
  for (const action of expected.mustAdvise ?? [])
    if (!advises(action)) mismatches.push(`does not advise ${action}`);
  for (const action of expected.mustNotAdvise ?? [])
    if (advises(action)) mismatches.push(`advises ${action}`);
  for (const pattern of expected.mustSayNothingLike ?? [])
    if (new RegExp(pattern, "i").test(Object.values(summary).join(" ")))
      mismatches.push(`matches ${pattern}`);
  return mismatches;
}
