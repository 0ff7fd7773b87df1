/** Tests the command that is suggested after a limit has left a verdict unknown. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { runQuorate } from "./in-process.ts";
import { slowTest } from "#test/support/suite.ts";

async function suggest(options: string): Promise<string | undefined> {
  const { code, out } = await runQuorate("check", "etcd-3.5", ...options.split(" "));
  assert.equal(code, 3);
  return /(?:likely to finish|higher limits):\n.* check etcd-3.5 (.*)$/m.exec(out)?.[1];
}

test("keeps every option that makes the question, and a time limit that was not reached", async () => {
  const question = "--members 5 --election-tick 10 --delay 2 --loss 1 --property ElectionRounds";
  assert.equal(
    await suggest(`${question} --max-states 10 --max-seconds 1h`),
    `${question} --max-seconds 3600`,
  );
});

slowTest("shortens the logs on any network, unless the user chose their length", async () => {
  const safety = "--property safety --max-states 10 --max-seconds 1h";
  assert.equal(
    await suggest(`--network async ${safety}`),
    "--network async --property safety --max-seconds 3600 --max-entries 1",
  );
  assert.equal(
    await suggest(`--network async --max-entries 2 ${safety}`),
    "--network async --max-entries 2 --property safety --max-seconds 3600",
  );
});

slowTest("offers faults for a user's property, unless the user chose the model", async () => {
  const args = ["check", "etcd-3.5", "--property", "checker/examples/no-false-lead.mjs"];
  assert.match((await runQuorate(...args)).out, /check etcd-3.5 .* --scenario partition$/m);
  assert.doesNotMatch((await runQuorate(...args, "--election-tick", "3")).out, /partition/);
});
