import { expect } from "vitest";

import { runQuorate } from "#test/checker/cli/in-process.ts";
import type { Trace } from "#traces/format/documents.ts";
import { parseTraceDocument } from "#traces/format/read.ts";
import { unwrapOrThrowUsageError } from "#traces/util/usage-error.ts";

/** Runs `quorate check`, which must fail, and returns its trace. */
export async function findCounterexample(
  variant: string,
  options: readonly string[],
): Promise<Trace> {
  const { code, out, err } = await runQuorate(
    "check",
    variant,
    ...options,
    "--out",
    "-",
    "--quiet",
  );
  expect(code, err).toBe(1);
  return unwrapOrThrowUsageError(parseTraceDocument(out), variant);
}
