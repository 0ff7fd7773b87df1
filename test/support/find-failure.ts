/** Runs a property of fast-check that should fail. */

import * as fc from "fast-check";
import { expect } from "vitest";

/** Returns the details of the shrunk failure, and fast-check's report of it. */
export async function findFailure<Inputs>(
  property: fc.Property<Inputs>,
  options: fc.Parameters<Inputs>,
) {
  let details!: fc.RunDetails<Inputs>;
  const record = () => ({ onAllRunsComplete: (result: typeof details) => void (details = result) });
  const report = await fc.assert(property, { ...options, plugins: [record] }).then(
    () => expect.unreachable("no input violates the property"),
    (error: Error) => error.message,
  );
  return { ...details, report };
}
