/**
 * Decides which features a search may use. A feature is a kind of fault, a kind of request, or a
 * part of the search itself.
 *
 * A feature is disabled if the adapter does not list it in `ops`, if the user passes it to
 * `--without`, or if it depends on a disabled feature. For example, `--without stall` also disables
 * "finish", because only a stalled member has pending jobs to finish.
 */

import { optionalOps, type Hello, type OptionalOp } from "#checker/real-code/protocol/schema.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/** The names that `--without` accepts besides the adapter's `ops`, and what the output calls each. */
export const removableParts = {
  restart: "restarts",
  late: "delayed and duplicated messages",
  sweep: "systematic fault injection",
  random: "random simulation",
} as const;

/**
 * Some commands only inform the library, for example of a broken connection. They cannot be
 * disabled, because we would then blame the library for something that it could not know.
 */
const removableOps = optionalOps.filter((op) => !["disconnect", "suspect", "join"].includes(op));

export type RemovableName = keyof typeof removableParts | OptionalOp;
export const removableNames = [...Object.keys(removableParts), ...removableOps] as RemovableName[];

/**
 * "overtaking" lets a message pass an earlier one on the same link, which a stream never does.
 *
 * `random/NAME` is one action of the random search, and `sweep/NAME` is one fault of systematic
 * fault injection. Only the benchmark disables those, to see which bugs are then missed.
 */
export type SearchFeature = RemovableName | "overtaking" | `random/${string}` | `sweep/${string}`;

export type FeatureCheck = (name: SearchFeature) => boolean;

/**
 * The features that each feature depends on. "fail" needs "restart" because a member may shut down
 * after an I/O error.
 */
const prerequisites: Partial<Record<SearchFeature, readonly SearchFeature[]>> = {
  rejoin: ["add", "remove"],
  overtaking: ["late"],
  "random/rareMessages": ["late"],
  finish: ["stall"],
  crash: ["stall", "restart"],
  tornRestart: ["stall", "restart"],
  fail: ["stall", "restart"],
};

/**
 * @throws UsageError if `without` names a command that the adapter lacks, or disables the whole
 *   search.
 */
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
