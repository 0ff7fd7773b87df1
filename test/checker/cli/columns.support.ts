/** Shared by columns.test.ts and columns.slow.test.ts. */

import { unwrapOrThrowUsageError } from "#traces/util/usage-error.ts";
import { parseDocument } from "#traces/format/read.ts";
import { runQuorate } from "./in-process.ts";
import { checkReportSchema } from "#checker/reports/check.ts";

export const runCheck = (args: string) =>
  runQuorate("check", ...`${args} --election-tick 3 --quiet`.split(" "));

export async function readReport(args: string) {
  const { code, out } = await runCheck(`${args} --json`);
  return { code, ...unwrapOrThrowUsageError(parseDocument(checkReportSchema, out)) };
}
