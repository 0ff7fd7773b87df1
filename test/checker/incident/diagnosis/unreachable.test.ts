/** Tests the reasons why a peer cannot be reached. The recordings come from record-unreachable.ts. */

import { expect, test } from "vitest";

import { findRepeatedRejection } from "#checker/incident/diagnosis/unreachable.ts";
import { connectionErrors } from "#traces/logs/history/known-errors.ts";
import { readArchive } from "./samples.ts";
import { describeText, excerpts, grep } from "./weakening.support.ts";

async function expectReason(text: string, expected: string): Promise<void> {
  const { outage, findings } = await describeText(text);
  expect(new Set(outage.cause.unreachable?.map(({ reason }) => reason))).toEqual(
    new Set([expected]),
  );
  const { clause, advice, isPeerRunning } = connectionErrors.find(
    ({ reason }) => reason === expected,
  )!;
  expect(outage.cause.message).toContain(clause);
  expect(findings.remedy).toContain(advice);
  if (isPeerRunning) expect(findings.remedy).not.toContain("the cluster needs");
}

for (const { name, logs } of readArchive("unreachable")) {
  // The prober of 3.1 waits on its old connection, so that release logs only that the streams time out.
  const reason = name === "3.1.12 noRoute" ? "timeout" : name.split(" ")[1]!;
  test(`names the reason in a recording of etcd ${name}`, () =>
    expectReason(logs[0]!.text, reason));
}

test.for([
  ["journal-warning", "otherCluster"],
  ["tls-rejected", "rejectedCertificate"],
  ["no-cause", "noRoute"],
  ["two-members", "refused"],
] as const)("names the reason in %s", ([name, reason]) => expectReason(excerpts[name]!, reason));

test("a client's handshake is no cause, from another host or once from the peer's", async () => {
  const text = excerpts["tls-rejected"]!;
  await expectReason(text.replaceAll("100.2:40112", "100.77:40112"), "refused");
  await expectReason(grep(text, /^(?!.*04\.500000)/), "refused");
});

test("errors are no cause if they are old, or leave a quorum", async () => {
  const text = excerpts["no-cause"]!;
  const [errors, campaigns] = [grep(text, /prober/), grep(text, /"raft"/)];
  for (const other of [
    `${errors.replaceAll("T14:", "T13:")}\n${campaigns}`,
    grep(text, /^(?!.*100\.3:)/),
  ])
    expect((await describeText(other)).outage.cause.kind).toBe("unknown");
});

test("an error that first appears long into an outage is not its cause", async () => {
  const text = excerpts["no-cause"]!;
  const later = grep(text, /prober/)
    .replaceAll("T14:20:0", "T14:20:2")
    .replaceAll("no route to host", "x509: certificate has expired");
  const { outage, findings } = await describeText(`${text}\n${later}`);
  expect(outage.cause.unreachable?.map(({ reason }) => reason)).toEqual(["noRoute", "noRoute"]);
  expect(findings.remedy).toContain("Renew");
});

const expired = 'rejected connection from "10.0.0.7:1" (error "x509: certificate has expired")';
const unsigned = 'rejected connection from "10.0.0.8:1" (error "x509: unknown authority")';
const otherCluster = "request cluster ID mismatch (got 1a want 2b)";
const repeat = (count: number, text: string) => Array.from({ length: count }, () => text);

test.for([
  ["another cluster after a client", [expired, otherCluster], "otherCluster"],
  ["many rejections after another one", [expired, ...repeat(5, unsigned)], "rejectedCertificate"],
  ["a few rejections of each kind", [...repeat(3, expired), ...repeat(3, unsigned)], undefined],
] as const)("counts each error by itself: %s", async ([, warnings, reason]) => {
  const text = [
    "2026-01-05 10:00:00.000000 I | raft: a1 is starting a new election at term 2",
    "2026-01-05 10:00:00.000000 I | raft: a1 became candidate at term 3",
    ...warnings.map((warning, i) => `2026-01-05 10:00:00.${i + 1}00000 W | embed: ${warning}`),
  ].join("\n");
  expect(findRepeatedRejection((await describeText(text)).latest)?.error.reason).toBe(reason);
});
