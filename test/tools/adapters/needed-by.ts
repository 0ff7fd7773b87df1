/** For moves of the random runs and faults of the sweep, a planted bug that takes longer to find without it. */

import type { Ingredient } from "#checker/adapters/search/permission.ts";

export const neededBy: Readonly<Partial<Record<Ingredient, string>>> = {
  "random/backlog": "vote-ignores-unstable",
  "random/chase": "figure-8",
  "random/comeback": "hint-as-match",
  "random/duel": "transfer-gets-second-vote",
  "random/echo": "stale-vote",
  "random/interlude": "old-append-acks-log",
  "random/straggler": "transfer-skips-log-check",
  "random/usurp": "read-any-ack",
  "sweep/restart from a snapshot": "learners-next-lost",
  "sweep/timeout": "campaigns-during-restore",
  "sweep/transfer": "timeout-now-skips-checks",
};
