/** Says which faults, requests and parts of the search are in use, given the adapter's `ops` and `--without`. */

import { optionalOps, type Hello, type OptionalOp } from "#checker/real-code/protocol/schema.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/** What `--without` takes besides the adapter's `ops`, and what a screen calls it. */
export const removableParts = {
  restart: "restarts",
  late: "delayed and duplicated messages",
  sweep: "systematic fault injection",
  random: "random simulation",
} as const;

/** A library that is not told of a broken connection or a dead peer would be blamed for what follows. */
const removableOps = optionalOps.filter((op) => op !== "disconnect" && op !== "suspect");

export type RemovableName = keyof typeof removableParts | OptionalOp;
export const removableNames = [...Object.keys(removableParts), ...removableOps] as RemovableName[];

/**
 * "overtaking" lets a message pass an earlier one on its link, which a stream never does. The benchmark also leaves
 * out single moves of the random runs and faults of the sweep, to see what needs them.
 */
export type SearchFeature = RemovableName | "overtaking" | `random/${string}` | `sweep/${string}`;

export type FeatureCheck = (name: SearchFeature) => boolean;

/** Each of these is useless without the others that it names. A member may stop after a failed job. */
const prerequisites: Partial<Record<SearchFeature, readonly SearchFeature[]>> = {
  rejoin: ["add", "remove"],
  overtaking: ["late"],
  "random/rare": ["late"],
  finish: ["stall"],
  fail: ["stall", "restart"],
};

/** @throws UsageError if `without` names something that the adapter lacks anyway, or leaves nothing to do. */
export function createFeatureCheck(
  { ops, network }: Hello,
  without: readonly SearchFeature[],
): FeatureCheck {
  const lacking = optionalOps.filter((op) => !ops?.includes(op));
  const needless = lacking.find((op) => without.includes(op));
  if (needless !== undefined)
    throw new UsageError(
      `--without ${needless} has no effect, since the adapter does not list it.`,
    );
  if (without.includes("sweep") && without.includes("random"))
    throw new UsageError("--without sweep,random leaves nothing to search.");

  const excluded = new Set([...without, ...lacking]);
  if (network === "stream") excluded.add("overtaking");
  for (const [name, needs] of Object.entries(prerequisites))
    if (needs?.some((need) => excluded.has(need))) excluded.add(name as SearchFeature);
  return (name) => !excluded.has(name);
}
