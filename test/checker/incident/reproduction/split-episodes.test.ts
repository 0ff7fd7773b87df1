/** Tests the members of an episode. */

import { expect, test } from "vitest";

import { splitIntoEpisodes } from "#checker/incident/reproduction/split-episodes.ts";
import { formatCapnslogLines, readHistoryFromTexts } from "#test/traces/logs/parse/fixtures.ts";
import { collectLogObservations } from "#traces/logs/history/observations.ts";

test("a member that the logs never mention does not get the ID of another", async () => {
  const history = await readHistoryFromTexts({
    "all.log": formatCapnslogLines(
      [0, "2 is starting a new election at term 4"],
      [1, "3 is starting a new election at term 4"],
    ),
  });
  const [episode] = splitIntoEpisodes(collectLogObservations(history));
  expect(new Set(episode!.members.map(({ id }) => id)).size).toBe(3);
});
