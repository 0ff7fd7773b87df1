/** Measures whether the search's scripted actions, such as electing a chosen member, work with an adapter. */

import { expect } from "vitest";

import type { Statistics } from "#checker/real-code/search/statistics.ts";

/** With fewer attempts, a low success rate may be chance. */
const minAttempts = 8;

/** Every search of a few thousand steps tries these, whatever the adapter supports. */
const basicActions = [
  "electing a chosen member",
  "electing a leader and letting it settle",
  "a write right after an election",
  "a write that reaches all members",
];

export function expectActionsToSucceed({ actions }: Statistics): void {
  expect([...actions.keys()]).toEqual(expect.arrayContaining(basicActions));
  const measured = [...actions].filter(([, { attempts }]) => attempts >= minAttempts);
  const unreliable = measured.filter(([, { attempts, successes }]) => 2 * successes <= attempts);
  expect(unreliable).toStrictEqual([]);
}
