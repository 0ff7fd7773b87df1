/** Derives the verdict on logs: from Raft's invariants, and from the variant that matches best. */

import { mapValues, maxBy, uniq } from "es-toolkit";

import { etcdVariants } from "#model/cluster/variants.ts";
import type { LogValidationReport } from "#checker/reports/validation.ts";
import type { LogHistory } from "#traces/logs/history/history.ts";
import { splitByLineage } from "#traces/logs/history/lineages.ts";
import { listMembersSeenInLogs } from "./expected-lines.ts";
import { findInvariantViolationsInLogs } from "./log-invariants.ts";
import { inferElectionTick } from "#traces/logs/history/timers.ts";
import { toComparableVersion } from "#traces/logs/history/versions.ts";
import { validateHistory, rankLikelyVariants, type VariantValidation } from "./validate.ts";
import { resolveVariant } from "#checker/plan/options/setup.ts";
import { noCheckQuorumSuffix } from "#checker/plan/options/suffixes.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { assertNotVariantModule } from "#checker/variants/load.ts";
import type { Limits } from "#checker/explore/limits.ts";
import { stopDescriptions } from "#checker/methods/reasons.ts";

/**
 * Validates the logs against the given variant or, for "auto", against the best-matching of the
 * variants that may have written them. The report also lists the other variants that match at least
 * as well.
 */
export async function validateLogsAgainstVariants(
  history: LogHistory,
  { variant, electionTick }: { readonly variant: string; readonly electionTick?: number },
  limits: Limits,
): Promise<LogValidationReport> {
  const ticks = electionTick ?? inferElectionTick(history);
  const unchecked = (history.otherClusterMembers ?? []).map(
    (name) => `${name} belongs to another cluster, so its log needs a command of its own`,
  );
  for (const { file, reason } of history.unreadable ?? [])
    unchecked.push(`${file} cannot be read (${reason})`);
  const lineages = splitByLineage(history);
  /** Validates against each variant in turn, and yields to the event loop in between. */
  const validateEach = async (names: readonly string[], allowsAnyGap = false) => {
    const results: VariantValidation[] = [];
    for (const name of names) {
      await limits.yieldIfDue();
      const resolved = assertNotVariantModule(resolveVariant(name), "validate");
      const target = { variant: resolved, electionTick: ticks, allowsAnyGap };
      results.push(
        lineages.map((lineage) => validateHistory(lineage, target, limits)).reduce(combine),
      );
    }
    return results;
  };
  let likely = variant === "auto" ? rankLikelyVariants(history) : [variant];
  let found = maxBy(await validateEach(likely), scoreValidation)!;
  const { violations: proved, doubt } = findInvariantViolationsInLogs(history);
  const violations = proved.map(({ check, message, evidence }) => ({
    invariant: check,
    message,
    lines: evidence.map(({ message: text, ...place }) => ({ ...place, text })),
  }));
  if (doubt !== null) unchecked.push(doubt);
  if (doubt === null && !hasLinesToValidate(history)) {
    throw new UsageError(
      "the logs do not contain any Raft lines about terms, votes or leaders, so there is nothing to validate. " +
        "Provide info-level logs that include a restart or an election.",
    );
  }
  if (violations.length > 0) {
    const notes = [...unchecked, ...(found.notes ?? [])];
    return { ...found, verdict: "nonconforming", violations, otherConformingVariants: [], notes };
  }
  if (doubt !== null) {
    const undecided = { firstImpossibleLine: null, nearMisses: [], otherConformingVariants: [] };
    return { ...found, ...undecided, verdict: "unknown", violations, notes: unchecked };
  }

  let others = limits.isReached() ? [] : await validateEach(etcdVariants.map(({ name }) => name));
  const fitting = maxBy(
    others.filter(({ verdict }) => verdict === "conforming"),
    scoreValidation,
  );
  // Several variants are likely only if the logs state no version. They may then come from another
  // program that embeds the library.
  if (found.verdict === "nonconforming" && likely.length > 1) {
    const withoutLease = likely
      .filter((name) => resolveVariant(name).rules.checkQuorum)
      .map((name) => name + noCheckQuorumSuffix);
    found = fitting ?? maxBy([found, ...(await validateEach(withoutLease))], scoreValidation);
    likely = [...likely, ...withoutLease];
  }
  // The matcher skips the lines of an unsupported feature, so it may only seem that others are missing.
  const unsupported = findUnsupportedLine(history);
  if (unsupported !== null) others = others.filter(({ lines }) => lines.missing === 0);
  if (unsupported !== null && (found.verdict === "nonconforming" || found.lines.missing > 0)) {
    found = markUnsupported(found, unsupported);
  } else if (found.verdict === "nonconforming" && (variant === "auto" || fitting === undefined)) {
    // A filter may have removed every sign of PreVote.
    const names = variant === "auto" ? [...likely, ...rankLikelyVariants(history, true)] : likely;
    const withGaps = await validateEach([...new Set(names)], true);
    found = excuseMismatch(found, maxBy(withGaps, scoreValidation)!, history);
  }
  others = others.filter(
    (other) => other.variant !== found.variant && explainsAsWell(other, found),
  );
  const stopReason = found.verdict === "unknown" ? limits.findStopReason() : null;
  const stopNotes = stopReason === null ? [] : [`the check ${stopDescriptions[stopReason]}`];
  const isPartial = unchecked.length > 0 && found.verdict === "conforming";
  return {
    ...found,
    verdict: isPartial ? "unknown" : found.verdict,
    violations,
    otherConformingVariants: isPartial ? [] : others.map((other) => other.variant),
    notes: [...stopNotes, ...unchecked, ...(found.notes ?? [])],
  };
}

/** Combines the results of two lineages. The worse verdict counts, and else the earlier one. */
function combine(a: VariantValidation, b: VariantValidation): VariantValidation {
  const rank = ({ verdict }: VariantValidation) => ["unknown", "nonconforming"].indexOf(verdict);
  return {
    ...maxBy([a, b], rank),
    lines: mapValues(a.lines, (count, key) => count + b.lines[key]),
    steps: a.steps + b.steps,
    notes: uniq([...(a.notes ?? []), ...(b.notes ?? [])]),
  };
}

/** Tests whether logs have a line that the model or an invariant can judge. */
export const hasLinesToValidate = (history: LogHistory): boolean =>
  listMembersSeenInLogs(history).some(({ lines }) => lines?.[0] !== undefined) ||
  findInvariantViolationsInLogs(history).violations.length > 0;

/** With this many missing lines, a mismatch is more likely due to another gap than to a fault. */
const minLinesOfLossyLog = 5;

/**
 * Revises the verdict on a line that the model cannot produce, if missing lines or a release outside
 * the model may be the reason.
 *
 * @param withGaps - The result if any number of lines may be missing.
 */
function excuseMismatch(
  strict: VariantValidation,
  withGaps: VariantValidation,
  history: LogHistory,
): VariantValidation {
  const undecided = { firstImpossibleLine: null, nearMisses: [] };
  const origin = findUnsupportedOrigin(history);
  if (origin !== null) return markUnsupported(strict, origin);
  const { verdict, lines, firstImpossibleLine: line } = withGaps;
  if (verdict === "conforming") return withGaps;
  if (line === null) {
    const note = `the logs conform only if ${lines.missing} lines are missing, and no filter explains that`;
    return {
      ...withGaps,
      notes: [...(lines.matched === lines.raft ? [note] : []), ...(withGaps.notes ?? [])],
    };
  }
  if (lines.missing < minLinesOfLossyLog) return strict;
  const note = `at least ${lines.missing} lines are missing, and ${line.file}:${line.line} cannot be matched without them`;
  return { ...withGaps, ...undecided, verdict: "unknown", notes: [note] };
}

const markUnsupported = (result: VariantValidation, sign: string): VariantValidation => ({
  ...result,
  verdict: "unsupported",
  firstImpossibleLine: null,
  nearMisses: [],
  notes: [`${sign}. The logs violate none of the invariants that need no model`],
});

/** The features of etcd's Raft library that the validation lacks, by the kind of line that shows them. */
const unsupportedFeatures: Readonly<Record<string, string>> = {
  otherConfiguration: "joint consensus",
  switchedToJoint: "joint consensus",
  leavingJoint: "joint consensus",
  forgotLeader: "ForgetLeader",
  ignoredAppends: "asynchronous storage writes",
};

/** Describes the first line that shows a feature which the validation lacks, or returns null. */
function findUnsupportedLine({ members }: LogHistory): string | null {
  for (const { parsed, location } of members.flatMap(({ raft }) => raft)) {
    const feature = unsupportedFeatures[parsed.kind];
    if (feature !== undefined) return `${location.file}:${location.line} shows ${feature}`;
  }
  return null;
}

/** Describes the first sign that no single release in the model wrote the logs, or returns null. */
function findUnsupportedOrigin({ members, sources }: LogHistory): string | null {
  const old = members.find(({ version }) => (toComparableVersion(version) ?? Infinity) < 301);
  if (old !== undefined) return `${old.name} runs etcd ${old.version}, which is older than 3.1`;
  const versions = members
    .flatMap(({ server }) => server)
    .flatMap(({ event }) =>
      event.kind === "version" ? (toComparableVersion(event.version) ?? []) : [],
    );
  if (new Set(versions).size > 1) return "the logs are from several minor versions of etcd";
  const [unknown] = sources.flatMap((source) => source.unknown);
  if (unknown === undefined) return null;
  return `${unknown.file}:${unknown.line} is a Raft line that etcd 3.1 to 3.7 do not print`;
}

/** Scores a validation. The best score, 0, means that all lines match and none is missing. */
function scoreValidation({ verdict, lines }: VariantValidation): number {
  const isMatched = verdict !== "nonconforming" && lines.matched === lines.raft;
  return isMatched ? -lines.missing : lines.matched - Number.MAX_SAFE_INTEGER;
}

/**
 * Tests whether the logs also conform to the variant of `other`, without assuming more missing
 * lines than `found` does.
 */
const explainsAsWell = (other: VariantValidation, found: VariantValidation): boolean =>
  other.verdict === "conforming" &&
  (found.verdict !== "conforming" || scoreValidation(other) >= scoreValidation(found));
