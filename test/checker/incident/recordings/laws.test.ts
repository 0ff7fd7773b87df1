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
