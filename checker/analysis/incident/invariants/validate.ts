/**
 * Builds the report of `quorate validate` on logs. The verdict is "violated" if lines prove a
 * violation, such as two leaders in one term. It is "unknown" if some lines were not checked, or if a
 * conflict may have a harmless explanation. Otherwise, it is "consistent".
 */

import { compact, sumBy } from "es-toolkit";

import type { LogHistory, Reset } from "#checker/analysis/logs/history/history.ts";
import { describeReset } from "#checker/analysis/logs/parse/reset.ts";
import type { LogValidationReport } from "#traces/format/validation-report.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { quorateVersion } from "#traces/util/version.ts";
import { findInvariantViolationsInLogs } from "./log-invariants.ts";
import { logInvariantNames } from "./violations.ts";

/** Counts the lines that an invariant can judge: those that state a term, or the loss of a log. */
const countLinesToValidate = ({ members }: LogHistory): number =>
  sumBy(
    members,
    ({ raft }) =>
      raft.filter(({ parsed }) => "term" in parsed.fields || parsed.kind === "commitOutOfRange")
        .length,
  );

/** Logs that begin with a reset have no line to judge, but the user must hear why. */
export const canBeValidated = (history: LogHistory): boolean =>
  countLinesToValidate(history) > 0 || history.reset !== null;

/**
 * Checks the invariants on the logs of one cluster. Without a violation, the verdict is "unknown" if
 * lines were left unchecked, such as those after a reset, or if lines conflict but cannot prove a violation.
 *
 * @throws UsageError if the logs have no line that an invariant can judge.
 */
export function validateLogs(history: LogHistory): LogValidationReport {
  const { reset, sources, skipped } = history;
  const lines = countLinesToValidate(history);
  if (!canBeValidated(history))
    throw new UsageError(
      "the logs do not contain any Raft lines about terms, votes or leaders, so there is nothing to validate. " +
        "Provide info-level logs that include a restart or an election.",
    );
  const { violations, unknownReason } = findInvariantViolationsInLogs(history);
  const notes = compact([
    reset && describeStop(reset),
    ...skipped.filter(({ mayBeLog }) => mayBeLog).map(({ file, reason }) => `${file}: ${reason}`),
    ...sources.flatMap(({ file, warnings }) => warnings.map((text) => `${file}: ${text}`)),
    unknownReason,
  ]);
  const withoutViolation = notes.length > 0 ? "unknown" : "consistent";
  return {
    format: "quorate-validation",
    version: 3,
    quorateVersion,
    verdict: violations.length > 0 ? "violated" : withoutViolation,
    invariants: logInvariantNames,
    lines,
    violations: violations.map(({ check, message, lines: cited }) => ({
      invariant: check,
      message,
      lines: cited.map(({ member, line }) => ({
        member: member.name,
        ...line.location,
        text: line.text,
      })),
    })),
    notes: notes.map(toPlainLine),
  };
}

function describeStop(reset: Reset): string {
  const { file, line } = reset.line.location;
  return `the check stopped at ${file}:${line}, where ${describeReset(reset)}. Raft's guarantees do not hold across such a restart. To check the later lines, give only those`;
}
