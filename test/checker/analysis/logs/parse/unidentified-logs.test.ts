/** Tests whose a file is if none of its lines states an ID. */

import { expect, test } from "vitest";

import { formatCapnslogLines, readHistoryFromTexts } from "./fixtures.ts";

const id = "a".repeat(16);
const current = formatCapnslogLines(
  [10, `${id} became candidate at term 3`],
  [20, `${id} became candidate at term 4`],
);
const lose = (seconds: number, peer = "b".repeat(16)) =>
  formatCapnslogLines([seconds, `peer ${peer} became inactive`]);

test.for<[string, string, string, number]>([
  ["the previous log", "m1-previous.log", lose(5), 1],
  ["a rotated log", "m1.log.1", lose(5), 1],
  ["another name", "m2.log", lose(5), 2],
  ["a log of the same time", "m1-previous.log", lose(15), 2],
  ["a log that reports on the member", "m1-previous.log", lose(5, id), 2],
])("%s, beside m1.log", async ([, name, text, count]) => {
  const { members } = await readHistoryFromTexts({ "m1.log": current, [name]: text });
  expect(members).toHaveLength(count);
});
