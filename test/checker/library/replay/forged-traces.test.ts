/** Tests traces whose steps are valid, but whose names or bounds make them pose as something else. */

import { omit } from "es-toolkit";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";

import { expect, test } from "vitest";

import { buildModel, resolveVariant } from "#checker/model-check/options/setup.ts";
import { createUnreducedStateMachine } from "#checker/core/exhaustive/traces/concretize.ts";
import { verifyTrace, assertTraceUsesVariantModule } from "#checker/library/replay/verify.ts";
import { nameVariant } from "#checker/library/replay/trace-names.ts";
import { verifyAndExportTrace } from "#checker/library/export-trace.ts";
import type { ClusterStep } from "#model/cluster/path.ts";
import type { Trace } from "#traces/format/documents.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { recordTrace } from "#traces/format/record.ts";
import { buildPageHeaderData } from "#traces/render/trace-page.ts";
import { upgradeTrace } from "#traces/format/upgrade.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { findCase } from "#test/support/corpus.ts";

function readForged(name: string): Trace {
  const packed = readFileSync(findCase(`forged-${name}.trace.json.gz`));
  return upgradeTrace(JSON.parse(gunzipSync(packed).toString())) as Trace;
}

function assertRejected(trace: Trace, error: RegExp): void {
  const found = verifyTrace(trace, null);
  expect(found.ok ? "accepted" : found.error).toMatch(error);
}

const renameScenario = (trace: Trace, name: string): Trace => ({
  ...trace,
  scenario: name,
  scenarioSettings: { ...trace.scenarioSettings, name },
});

test("a built-in scenario has its own start and no overrides; another shows them", () => {
  const trace = readForged("prevote-livelock");
  assertRejected(trace, /memberOverrides: this is not the built-in scenario rejoin/);
  assertRejected(renameScenario(trace, "bootstrap"), /start: this is not the built-in scenario/);
  const renamed = renameScenario(trace, "mine");
  expect(verifyTrace(renamed, null).ok).toBe(true);
  const { subtitle } = buildPageHeaderData({ violations: [], trace: renamed });
  expect(subtitle).toMatch(/etcd-3.4\+prevote, but mn-0 has preVote=false/);
});

test("a bound that stops time is no deadlock", () => {
  const trace = readForged("deadlock");
  const bounds = { ...trace.bounds, maxCampaigns: null };
  for (const edit of [
    {},
    { bounds: { ...bounds, capacity: 0 } },
    { bounds, network: { ...trace.network, skew: 0 } },
    { bounds, network: { ...trace.network, skew: "async" as const } },
  ])
    assertRejected({ ...trace, ...edit }, /there is no deadlock/);
});

test("a write that is dropped before the cluster has settled violates nothing", () => {
  assertRejected(readForged("write"), /the cycle does not violate EventuallyCommitted/);
});

test("a cycle on which no time passes is no livelock", () => {
  // A link breaks and heals, again and again, before the first tick.
  const setup = buildModel("etcd-3.4", { scenario: "bootstrap", flapping: ["mn-0--mn-1"] });
  const machine = createUnreducedStateMachine(createReducedCluster(setup));
  const path: ClusterStep[] = [];
  while (path.length < 2) {
    const enabled = machine.successors(path.at(-1)?.after ?? machine.initial);
    path.push(enabled.find(({ action }) => "link" in action)!);
  }
  const cycle = { firstStep: 1, lastStep: 2 };
  const claim = { kind: "lasso", property: "EventuallyStableLeader", cycle } as const;
  const trace = recordTrace({ ...setup, claim, reason: "" }, machine, path);
  assertRejected(trace, /the cycle does not violate EventuallyStableLeader/);
});

test("a mutant or a lookalike of a built-in name is named after its rules", async () => {
  const html = await verifyAndExportTrace(readForged("mutant"), "html");
  expect(html).toMatch(/<title>[^<]*mutant:no-log-comparison-in-votes violates/);
  expect(html).not.toContain("etcd 3.6.14");
  const trace = readForged("deadlock");
  for (const variant of ["etcd 3.6.14", "ETCD-3.6 + PreVote", "\u0435tcd-3.6", "etcd-library"])
    expect(nameVariant({ ...trace, variant })).toBe("etcd-3.4+prevote");
  expect(nameVariant({ ...trace, variant: "etcd-8501" })).toBe("etcd-8501");
});

test("replay quotes a property's file, and states the overrides", async (context) => {
  const trace = readForged("file-name");
  const path = join(createTempDirectory(context), "trace.json");
  writeFileSync(path, JSON.stringify(trace));
  const { out } = await runQuorate("replay", path);
  expect(out).toMatch(/--property "x\.mjs; echo ran"/);
  expect(out).toMatch(/Overrides +mn-0 has preVote=false/);
  const claim = { ...trace.claim, property: "EventuallyRecovers" };
  assertRejected({ ...trace, claim }, /is a built-in property/);
});

test("the asked settings cannot exclude the trace's own execution", async (context) => {
  const trace = readForged("asked");
  const path = join(createTempDirectory(context), "asked.trace.json");
  writeFileSync(path, JSON.stringify(trace));
  const { code, err } = await runQuorate("replay", path, "--on", "etcd-3.6");
  expect(code).toBe(2);
  expect(err).toMatch(/asked: its "delay" excludes/);
  const asked = { network: trace.network, bounds: trace.bounds, proposals: 0 };
  expect(verifyTrace({ ...trace, asked }).ok).toBe(true);
  const network = omit(trace.network, ["fairTimeouts"]);
  assertRejected({ ...trace, asked: { ...asked, network } }, /"fairTimeouts" excludes/);
  const bounds = { ...trace.bounds, maxCampaigns: 1 };
  assertRejected({ ...trace, asked: { ...asked, bounds } }, /"maxCampaigns" excludes/);
});

test("the rules of a trace must be those of the module that --variant names", () => {
  const variant = resolveVariant(findCase("once.mjs"));
  const forge = (name: string, rules: Partial<Trace["rules"]>) => () =>
    assertTraceUsesVariantModule(
      { ...readForged("asked"), variant: name, rules: { ...variant.rules, ...rules } },
      variant,
    );
  expect(forge("once", { checkQuorum: false })).toThrow(/other rules.*rules\.checkQuorum/);
  expect(forge("once", { preVote: false })).toThrow(/other rules.*rules\.preVote/);
  expect(forge("once+no-prevote", { preVote: false })).not.toThrow();
});
