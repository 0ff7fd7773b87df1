/** Tests the members of a segment. */

import { expect, test } from "vitest";

import { listSegments } from "#test/checker/analysis/incident/helpers.ts";
import {
  formatCapnslogLines,
  readHistoryFromTexts,
} from "#test/checker/analysis/logs/parse/fixtures.ts";

test("a member that the logs never mention does not get the ID of another", async () => {
  const history = await readHistoryFromTexts({
    "all.log": formatCapnslogLines(
      [0, "2 is starting a new election at term 4"],
      [1, "3 is starting a new election at term 4"],
    ),
  });
  const [segment] = listSegments(history);
  expect(new Set(segment!.members.map(({ id }) => id)).size).toBe(3);
});
