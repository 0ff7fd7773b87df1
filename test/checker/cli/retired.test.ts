/** Tests the errors for what earlier versions had. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import type { Trace } from "#traces/format/documents.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { runQuorate } from "./in-process.ts";

async function expectRemoved(subject: string, ...args: string[]): Promise<void> {
  const { code, err } = await runQuorate(...args);
  expect(err).toContain(`the ${subject} was removed after quorate 0.5.0. `);
  expect(code).toBe(2);
}

test.for([
  ["check etcd-library", "variant etcd-library"],
  ["check etcd-library+no-prevote:../raft", "variant etcd-library+no-prevote:../raft"],
  ["play etcd-library", "variant etcd-library"],
  ["check etcd-3.6 --property PreVoteRounds", "property PreVoteRounds"],
  ["check etcd-3.6 --skip PreVoteRounds", "property PreVoteRounds"],
  ["check etcd-3.6 --no-quick", "option --no-quick"],
  ["export a.json --to edn", "format edn"],
  ["export a.json --to go-test", "format go-test"],
] as const)("%s names what was removed", ([command, subject]) =>
  expectRemoved(subject, ...command.split(" ")),
);

test("a trace that needs a removed variant or property is rejected", async (context) => {
  const example = join(repositoryRoot, "traces/examples/livelock.trace.json");
  const trace = JSON.parse(readFileSync(example, "utf8")) as Trace;
  const file = join(createTempDirectory(context), "old.trace.json");

  const rules = { ...trace.rules, module: "0".repeat(24) };
  writeFileSync(file, JSON.stringify({ ...trace, variant: "etcd-library-fork", rules }));
  await expectRemoved("variant etcd-library-fork", "replay", file);
  await expectRemoved("variant etcd-library-fork", "export", file, "--to", "log");

  const claim = { ...trace.claim, property: "PreVoteRounds" };
  writeFileSync(file, JSON.stringify({ ...trace, claim }));
  await expectRemoved("property PreVoteRounds", "replay", file);
  await expectRemoved("property PreVoteRounds", "replay", file, "--on", "etcd-3.6");
});
