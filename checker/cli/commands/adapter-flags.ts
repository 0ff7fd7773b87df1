/**
 * Turns the flags that `test` and `replay` share into the options for running an adapter.
 *
 * For example, `--max-seconds 60` and Ctrl-C both become part of one `Limits` object, which every search,
 * replay and adapter process checks.
 */

import type { AdapterOptions } from "#checker/real-code/protocol/pool.ts";
import { propertyNames, type PropertyName } from "#checker/real-code/run/properties.ts";
import { maxCallMs } from "#checker/model-check/check/executors/endless-calls.ts";
import { createProgressReporter } from "#checker/cli/output/status-line.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { suggestSimilarNames } from "#traces/util/suggest.ts";
import { UsageError } from "#traces/util/usage-error.ts";

export interface AdapterFlags {
  readonly skip?: readonly string[];
  readonly maxSeconds?: number;
  readonly quiet?: true;
  readonly verbose?: true;
}

export function readAdapterFlags(
  command: readonly string[],
  { skip = [], maxSeconds = Infinity, quiet }: AdapterFlags,
  signal: AbortSignal,
): AdapterOptions & { skip: PropertyName[] } {
  if (command[0] === "") throw new UsageError("the adapter's command is empty.");
  const progress = createProgressReporter(quiet);
  const limits = new Limits({ isInterrupted: () => signal.aborted, progress });
  return {
    command,
    maxCallMs,
    limits: limits.within(1000 * maxSeconds),
    skip: parseNames("--skip", "property", skip, propertyNames),
  };
}

/**
 * Checks the values of a flag such as `--skip`, so that a typo is not silently ignored.
 *
 * @param noun - What the error calls a value, such as "property".
 * @throws UsageError if a name is unknown.
 */
export function parseNames<Name extends string>(
  flag: string,
  noun: string,
  given: readonly string[],
  known: readonly Name[],
): Name[] {
  return given.map((name) => {
    const found = known.find((each) => each === name);
    if (found !== undefined) return found;
    const [similar] = suggestSimilarNames(name, known);
    const hint = similar ? `Did you mean ${similar}?` : `Expected one of ${known.join(", ")}.`;
    throw new UsageError(`${flag}: unknown ${noun} "${name}". ${hint}`);
  });
}
