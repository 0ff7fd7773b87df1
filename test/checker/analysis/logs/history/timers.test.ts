/** Tests how the timers are completed if only some of them are stated. */

import { expect, test } from "vitest";

import {
  formatCapnslogLines,
  readHistoryFromTexts,
} from "#test/checker/analysis/logs/parse/fixtures.ts";
import { resolveTimers } from "#checker/analysis/logs/history/timers.ts";

test.for([
  [{}, { tickMs: 100, electionTick: 15 }],
  [{ heartbeatInterval: 250 }, { tickMs: 250, electionTick: 6 }],
] as const)(
  "a logged election timeout keeps its length with the options %j",
  async ([options, timers]) => {
    const { members } = await readHistoryFromTexts({
      "a.log": formatCapnslogLines([0, "election = 1500ms"], [1, "a1 became follower at term 4"]),
    });
    expect(resolveTimers(members, [], options)).toMatchObject(timers);
  },
);
