import type { ScenarioFile, ScenarioFileMember } from "#traces/format/input-files.ts";

type Overrides = Partial<ScenarioFileMember>;

export const header = { format: "quorate-scenario", version: 2 } as const;

/** Describes a cluster in which a has committed the promotion of c, and by default has then crashed. */
export function describePromotion(
  b: Overrides,
  c: Overrides = {},
  a: Overrides = { condition: "down" },
): ScenarioFile {
  const log = [{ term: 1, last: 2, change: { kind: "addVoter", member: "c" } }] as const;
  const cluster = Object.entries({ a, b, c }).map(([name, own]) => ({
    name,
    term: 1,
    commit: 2,
    log,
    ...own,
  }));
  return { ...header, name: "promotion", voters: ["a", "b"], electionTick: 3, cluster };
}
