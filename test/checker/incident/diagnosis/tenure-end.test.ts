/** Tests when the tenure of a leader is taken to end. */

import { expect, test } from "vitest";

import { describeIncident } from "#checker/incident/render/findings.ts";
import { readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";
import { readArchive } from "./samples.ts";

test("a removal before a restore does not end the tenure of a new leader with that ID", async () => {
  const { logs } = readArchive("repairs").find(({ name }) => name === "snapshot-restore")!;
  const removalOfM3 = `"msg":"removed member","removed-remote-peer-id":"bdd1215f4d75bc37"}`;
  const withRemoval = logs.map(({ name, text }) => ({
    name,
    text: text.replace(/^(.*)"msg":"received signal/m, `$1${removalOfM3}\n$&`),
  }));
  const { latest, findings } = describeIncident(await readLogHistoryOrThrow(...withRemoval));
  expect(latest.serverEvents("removed")).not.toHaveLength(0);
  expect(latest.tenures.at(-1)?.endMs).toBe(Infinity);
  expect(findings.end.message).toBe("m3 is the leader at the end of the logs (term 2).");
});
