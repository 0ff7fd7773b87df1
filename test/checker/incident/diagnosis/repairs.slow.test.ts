/** Tests `incident` and `validate` on the repairs that test/tools/incidents/record-repairs.ts recorded. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { mapValues } from "es-toolkit";
import { describe, expect, test } from "vitest";

import { Limits } from "#checker/explore/limits.ts";
import { validateLogsAgainstVariants } from "#checker/incident/conformance/select-variant.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { runIncident } from "#test/checker/cli/incident-logs.support.ts";
import { explain, type LogFiles } from "./causes.support.ts";
import { readSamples } from "./samples.ts";

const samples = readSamples<Record<string, LogFiles>>("repairs");

const restored = /^m1, m2 and m3 began a new history .* restored snapshot/;
const forced = /^m3 began a new history .* --force-new-cluster/;
const wiped = /^m1 and m2 began a new history .* empty data directory/;

/** The end of the logs, what is said about each repair, and the advice. */
const truths = [
  ["all-restored", "leads", [restored], /^$/],
  ["all-restored-with-new-ids", "leads", [/^m1, m2 and m3 .* another cluster ID/], /^$/],
  ["restored-twice", "leads", [restored, restored], /^$/],
  ["one-restored", "leads", [/^m3 lost its log/], /^$/],
  ["one-restored-alone", "split", [/^m3 began .* restored snapshot/], /only m1 and m2 kept/],
  ["forced-beside-quorum", "split", [forced], /only m1 and m2 kept/],
  ["forced-while-running", "leads", [forced], /only m1 and m2 kept/],
  ["forced-after-power-cut", "leads", [forced], /only m1 and m2 kept/],
  ["forced-and-regrown", "leads", [forced], /only m2 kept/],
  ["one-wiped", "none", [/^m2 lost its log/], /^Bring back m3,/],
  ["two-wiped", "leads", [wiped], /only m3 kept/],
  ["two-wiped-and-third-back", "leads", [wiped], /only m3 kept/],
] as const;

describe.for(["3.1", "3.4", "3.7"])("etcd %s", (release) => {
  test.for(truths)("%s", async ([name, end, repairs, remedy]) => {
    const files = samples[`${release}/${name}`]!;
    const hasLostLog = name === "one-restored" || name === "one-wiped";
    for (const input of [files, { "all.log": Object.values(files).join("") }]) {
      const { findings } = await explain(input);
      expect([findings.end.state, findings.violations.length > 0]).toEqual([end, hasLostLog]);
      expect(findings.repairs.map(({ message }) => message)).toEqual(
        repairs.map((pattern) => expect.stringMatching(pattern) as string),
      );
      expect(findings.remedy ?? "").toMatch(remedy);
    }
    const { logs } = await explain(files);
    const { verdict } = await validateLogsAgainstVariants(
      logs.history,
      { variant: "auto" },
      new Limits(),
    );
    // A forced member takes part in its old cluster until it has replayed the removal of its peers.
    if (name.startsWith("forced")) expect(verdict).not.toBe("nonconforming");
    else expect(verdict).toBe(hasLostLog ? "nonconforming" : "conforming");
  });

  test.for([
    ["one-restored-alone", "split"],
    ["forced-after-power-cut", "leads"],
  ] as const)("%s, with logs that begin after the first election", async ([name, end]) => {
    const files = mapValues(samples[`${release}/${name}`]!, (text) =>
      text.replace(/^[^]*?(?=^.*published)/m, ""),
    );
    expect((await explain(files)).findings.end.state).toBe(end);
  });
});

test("the HTML report tells of two clusters, and what to do first", async (context) => {
  const directory = createTempDirectory(context);
  const logs = Object.entries(samples["3.7/one-restored-alone"]!).map(([name, text]) => ({
    name,
    text,
  }));
  await runIncident(context, logs, "--out", directory);
  expect(readFileSync(join(directory, "index.html"), "utf8")).toMatch(
    /separate clusters.*m3 leads alone.*began a new history.*First save/s,
  );
});
