/** Derives the verdict of `validate` on logs from Raft's invariants. It does not run the model. */

import { compact, sumBy } from "es-toolkit";

import type { LogValidationReport } from "#checker/reports/validation.ts";
import type { LogHistory } from "#traces/logs/history/history.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { quorateVersion } from "#traces/util/version.ts";
import { findInvariantViolationsInLogs } from "./log-invariants.ts";
import { logInvariantNames } from "./violations.ts";

/** Counts the lines that an invariant can judge: those that state a term, or the loss of a log. */
export const countLinesToValidate = ({ members }: LogHistory): number =>
  sumBy(
    members,
    ({ raft }) =>
      raft.filter(({ parsed }) => "term" in parsed.fields || parsed.kind === "commitOutOfRange")
        .length,
  );

/**
 * Checks the invariants on the logs of one cluster. Without a violation, the verdict is "unknown" if
 * a log was left unchecked, or if lines conflict but cannot prove a violation.
 *
 * @throws UsageError if the logs have no line that an invariant can judge.
 */
export function validateLogs(history: LogHistory): LogValidationReport {
  const { otherClusterMembers = [], unreadable = [] } = history;
  const lines = countLinesToValidate(history);
  if (lines === 0)
    throw new UsageError(
      "the logs do not contain any Raft lines about terms, votes or leaders, so there is nothing to validate. " +
        "Provide info-level logs that include a restart or an election.",
    );
  const { violations, doubt } = findInvariantViolationsInLogs(history);
  const notes = compact([
    ...otherClusterMembers.map(
      (name) => `${name} belongs to another cluster, so its log needs a command of its own`,
    ),
    ...unreadable.map(({ file, reason }) => `${file} cannot be read (${reason})`),
    doubt,
  ]);
  const withoutViolation = notes.length > 0 ? "unknown" : "consistent";
  return {
    format: "quorate-validation",
    version: 3,
    quorateVersion,
    verdict: violations.length > 0 ? "violated" : withoutViolation,
    invariants: logInvariantNames,
    lines,
    violations: violations.map(({ check, message, evidence }) => ({
      invariant: check,
      message,
      lines: evidence.map(({ message: text, ...place }) => ({ ...place, text })),
    })),
    notes,
  };
}
