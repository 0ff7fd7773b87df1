/** Tests which member a line is attributed to. */

import { expect, test } from "vitest";

import { formatCapnslogLines, readHistoryFromTexts } from "./fixtures.ts";

const [a, b] = ["a".repeat(16), "b".repeat(16)];
const begin = (name: string) => ["etcd Version: 3.4.16", `name = ${name}`];
const start = (id: string) => `starting member ${id} in cluster 5f`;
const follow = (id: string) => `${id} became follower at term 0`;

test.for<[string, string[], string[]]>([
  [
    "joined end to end have names",
    [...begin("m1"), start(a), follow(a), ...begin("m2"), start(b), follow(b)],
    ["m1", "m2"],
  ],
  [
    "merged by time have none, since their start-ups can overlap",
    [...begin("m1"), ...begin("m2"), start(a), ...begin("m3"), start(b), follow(a), follow(b)],
    [a, b],
  ],
])("logs that are %s", async ([, lines, expected]) => {
  const text = formatCapnslogLines(...lines.map((line, i) => [i, line] as const));
  const { members } = await readHistoryFromTexts({ "all.log": text });
  expect(members.map(({ name }) => name)).toEqual(expected);
});
