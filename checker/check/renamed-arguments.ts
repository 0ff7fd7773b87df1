/**
 * Maps obsolete property, flag and command names to their replacements, so that error messages can
 * suggest the current name.
 */

const renamedProperties = new Map([
  ["Rounds", "ElectionRounds"],
  ["RoundsBounded", "ElectionRounds"],
  ["Depositions", "StepDowns"],
  ["DepositionsBounded", "StepDowns"],
  ["Ticks", "TimeToStableLeader"],
  ["StableWithin", "TimeToStableLeader"],
  ["Disturbances", "Disruptions"],
  ["Undisturbed", "NoDisruption"],
  ["FreshReads", "LinearizableReads"],
  ["AF stable", "EventuallyStableLeader"],
  ["AG EF stable", "StableLeaderReachable"],
  ["AF followed", "EventuallyFollowed"],
  ["AF caught up", "EventuallyCaughtUp"],
]);

const renamedFlags = new Map([
  ["--cuts", "--partitions"],
  ["--stall-ticks", "--pause-ticks"],
  ["--campaigns", "--max-campaigns"],
  ["--repeats", "--read-retries"],
  ["--deliveries", "--por or --no-por"],
  ["--labels", "--no-term-normalization"],
  ["--keeps", "--no-abstraction"],
]);

/** Returns the current spelling of a property name, keeping a bound such as ":3". */
export function upgradeLegacyPropertyName(name: string): string {
  return name.replace(/^[^:]+/, (family) => renamedProperties.get(family) ?? family);
}

/** Describes the first renamed command or flag in `args`, or returns null if there is none. */
export function describeRenamedArgument(args: readonly string[]): string | null {
  for (const arg of args) {
    if (arg === "--") break;
    const flag = arg.replace(/=.*/s, "");
    const replacement = renamedFlags.get(flag);
    if (replacement !== undefined) return `${flag} was renamed. Use ${replacement} instead.`;
  }
  return null;
}
