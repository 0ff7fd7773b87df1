/**
 * Defines the errors for input that cannot be read as the logs of one cluster, such as a file whose
 * lines are out of order. Each message ends with advice on how to collect the logs.
 */

import { toPlainLine } from "#traces/util/escape.ts";
import { UsageError } from "#traces/util/usage-error.ts";

export const collectingAdvice =
  'Give one whole log for each member, oldest line first, as "journalctl -u etcd --no-pager" or "kubectl logs" prints it.';

/** Its message is the problem, followed by advice on how to collect the logs. */
export class UnreadableLogsError extends UsageError {
  constructor(problem: string) {
    super(`${toPlainLine(problem)}. ${collectingAdvice}`);
  }
}

/** None of the files is a log of etcd. They may still be of use to another reader. */
export class NoLogError extends UnreadableLogsError {}
