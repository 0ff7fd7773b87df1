/** Judges `incident` and `validate` by what happened to recorded servers. test/README.md lists the laws. */

import { expect, test } from "vitest";

import { extendedTest, slowTest } from "#test/support/suite.ts";
import {
  acceptedFailures,
  isAccepted,
  listInputs,
} from "#test/tools/incidents/accepted-failures.ts";
import { readCorpus, type Recording } from "#test/tools/incidents/corpus.ts";
import {
  listCuts,
  listDerivedInputs,
  listLateFollowers,
  selectWholeLogs,
  type Input,
} from "#test/tools/incidents/inputs.ts";
import { scoreInput, type Failure } from "#test/tools/incidents/score.ts";

async function listNewFailures(select: (recording: Recording) => Input[]): Promise<Failure[]> {
  const failures: Failure[] = [];
  for (const recording of readCorpus())
    for (const input of select(recording))
      failures.push(...((await scoreInput(recording, input)) ?? []));
  return failures.filter((failure) => !isAccepted(failure));
}

test("the answers about whole logs obey the laws", async () => {
  expect(await listNewFailures((recording) => [selectWholeLogs(recording)])).toEqual([]);
});

slowTest("one cut of each kind may only weaken an answer", async () => {
  expect(await listNewFailures((recording) => listCuts(recording, 1))).toEqual([]);
  expect(await listNewFailures(listLateFollowers)).toEqual([]);
});

extendedTest("fewer lines, or other clocks and files, may only weaken an answer", async () => {
  expect(await listNewFailures(listDerivedInputs)).toEqual([]);
});

extendedTest("a cut line may only weaken an answer", async () => {
  const cutLine = ({ logs }: Recording, pattern: RegExp): Input => ({
    kind: "cut",
    label: `cut ${pattern.source}`,
    logs: logs.map(({ name, text }) => {
      const lines = text.split("\n");
      const i = lines.findLastIndex((line) => pattern.test(line));
      return { name, text: (i < 0 ? lines : lines.with(i, lines[i]!.slice(0, -12))).join("\n") };
    }),
  });
  const patterns = [/elected leader/, /with higher term/, /newRaft/];
  const select = (recording: Recording) => patterns.map((pattern) => cutLine(recording, pattern));
  const failures = await listNewFailures(select);
  expect(failures.filter((failure) => !isAccepted({ ...failure, input: "whole" }))).toEqual([]);
});

slowTest.for(acceptedFailures)("$recording still breaks the law $law", async (accepted) => {
  const recording = readCorpus().find(({ name }) => name === accepted.recording)!;
  const inputs = [selectWholeLogs(recording), ...listDerivedInputs(recording)];
  for (const label of listInputs(accepted)) {
    const failures = await scoreInput(
      recording,
      inputs.find((input) => input.label === label)!,
    );
    expect(
      failures?.map(({ law }) => law),
      label,
    ).toContain(accepted.law);
  }
});
