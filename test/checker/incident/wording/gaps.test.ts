/** Tests what is said about logs that lack lines. */

import { expect, test } from "vitest";

import { listMissingLines } from "#checker/incident/wording/gaps.ts";
import type { LogHistory } from "#traces/logs/history/history.ts";

const whole = { file: "a.log", hasInfoLevel: true, cutLines: 0 };
const quiet = { ...whole, hasInfoLevel: false };
const cut = { ...whole, file: "b.log", cutLines: 1 };

test.for([
  ["a whole file", [whole], /^$/],
  ["only warnings", [quiet], /^No line has the level "info"/],
  ["warnings in a file of their own", [quiet, whole], /^$/],
  ["a cut line in a later file", [whole, cut], /^b\.log: a pager has cut 1 line\.$/],
] as const)("gaps: %s", ([, sources, expected]) => {
  const gaps = listMissingLines({ sources, members: [], reset: null } as unknown as LogHistory);
  expect(gaps.map(({ text }) => text).join(" ")).toMatch(expected);
});
