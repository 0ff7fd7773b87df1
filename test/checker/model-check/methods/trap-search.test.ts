/** Specifies what becomes of an attempt to recover that has failed. Made-up outcomes replace the searches. */

import { vi } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { listReasons } from "#checker/core/findings/finding.ts";
import * as attempts from "#checker/model-check/methods/recovery/attempt.ts";
import { trapSearch } from "#checker/model-check/methods/recovery/trap-search.ts";
import * as traps from "#checker/core/exhaustive/progress/trap.ts";
import { eventuallyRecovers, recoveryGoals } from "#checker/core/properties/recovery.ts";
import { buildFixtureSetup } from "#test/support/builders.ts";
import { specify } from "#test/support/specify.ts";

interface Case {
  readonly outcome: "wayOut" | "undecided";
  readonly cost?: number;
  readonly recoversLater?: true;
  readonly needsLuck?: true;
}

async function findReason({ outcome, cost = 0, recoversLater, needsLuck }: Case): Promise<string> {
  vi.spyOn(traps, "searchWayOut").mockReturnValue({ outcome, cost, states: 1 });
  // A first attempt names no goals.
  vi.spyOn(attempts, "attemptRecovery").mockImplementation((run, goals) =>
    goals && recoversLater && (!needsLuck || run.favoredMember !== undefined)
      ? null
      : recoveryGoals[0]!,
  );
  const scope = {
    kind: "sample",
    sizes: [3],
    seed: 1,
    electionTicks: [5],
    effort: 0.0001,
  } as const;
  const task = { setup: buildFixtureSetup(), scope, properties: [eventuallyRecovers] };
  const { findings } = await trapSearch.run(task, new Limits());
  const { kind } = listReasons(findings[0]!)[0]!;
  return findings[0]!.notes?.[0]?.includes("a rare choice of timeouts")
    ? `${kind}, with a note on luck`
    : kind;
}

specify("after attempts that have failed, recovery", findReason, {
  sampled: {
    "a longer attempt finds a way out of each": { outcome: "undecided", recoversLater: true },
    "a search does too": { outcome: "wayOut", recoversLater: true },
  },
  "sampled, with a note on luck": {
    "only a search does": { outcome: "wayOut" },
    "only lucky timeouts do": { outcome: "undecided", recoversLater: true, needsLuck: true },
  },
  undecidedTrap: {
    "neither does": { outcome: "undecided" },
    "the first search leaves no credit for the others": { outcome: "wayOut", cost: Infinity },
  },
});
