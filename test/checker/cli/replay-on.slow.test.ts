/** Tests `quorate replay --on`. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterAll, test } from "vitest";

import { resolveVariant } from "../../../checker/check/options/setup.ts";
import { readTraceFile } from "../../../checker/cli/commands/replay.ts";
import { check } from "../../support/api.ts";
import { runQuorate } from "./in-process.ts";

const directory = mkdtempSync(join(tmpdir(), "quorate-"));
afterAll(() => rmSync(directory, { recursive: true }));
const bugs = "checker/examples/bugs";
const incident = "traces/examples/incident.trace.json";

function save(name: string, content: unknown): string {
  const path = join(directory, name);
  writeFileSync(path, typeof content === "string" ? content : JSON.stringify(content));
  return path;
}

test("PreVote cannot repeat the incident, and the report names the steps that differ", async () => {
  const { code, out } = await runQuorate("replay", incident, "--on", "etcd-3.4+prevote");
  assert.equal(code, 0);
  assert.match(out, /^PASS[^]*step 12 +trace +mn-1 campaigns.*\n +now +mn-1 requests pre-votes/);
  assert.match(out, /one execution only.*\n.* check etcd-3.4\+prevote/);
});

test.for(["incident", "livelock"])("other states and messages do not cure the %s", async (name) => {
  const noisy = save(
    `${name}.mjs`,
    `export const variant = { extends: "etcd-3.1.4", step(node, input, rules, base) {
      const result = base(node, input, rules);
      return { ...result, sent: result.sent.flatMap((m) => m.type === "MsgHeartbeatResp" ? [m, m] : m) };
    } };`,
  );
  const { code, out } = await runQuorate(
    "replay",
    `traces/examples/${name}.trace.json`,
    "--on",
    noisy,
  );
  assert.equal(code, 1);
  assert.match(out, /^FAIL .* still violates[^]*MsgHeartbeatResp[^]*added \d+ step/);
});

test.for([
  // The module keeps the option with which it was checked.
  [
    "StableLeaderReachable",
    {
      variant: `${bugs}/canonical-142.variant.ts`,
      scenario: `${bugs}/leader-crashed.scenario.json`,
      preVote: true,
    },
    "raft-basic+prevote",
  ],
  // No time passes in this cycle.
  [
    "ElectionRounds",
    { variant: "test/checker/variants/cases/step-up.variant.mjs", electionTick: 2 },
    "etcd-3.4+prevote",
  ],
  ["EventuallyRecovers", { variant: `${bugs}/etcd-10355.json` }, "etcd-3.4+prevote"],
] as const)("a violation of %s remains until it is fixed", async ([property, config, fixed]) => {
  const trace = (await check(config, { properties: [property] })).traces[property]!;
  // The module that recorded the trace has been edited since.
  const module = trace.rules.module?.replaceAll(/./g, "0");
  const path = save(`${property}.json`, { ...trace, rules: { ...trace.rules, module } });
  assert.equal((await runQuorate("replay", path, "--on", config.variant)).code, 1);
  assert.equal((await runQuorate("replay", path, "--on", fixed)).code, 0);
});

test("a step differs even if only the target of a transfer does", async () => {
  const variant = "test/checker/variants/cases/stuck/transfer-never-ends.variant.mjs";
  const { traces } = await check({ variant }, { properties: ["EventuallyRecovers"] });
  const path = save("transfer.json", traces["EventuallyRecovers"]);
  const mended = save(
    "mended.mjs",
    `export const variant = { extends: "etcd-3.6", step: (node, input, rules, base) => base(node, input, rules) };`,
  );
  const { out } = await runQuorate("replay", path, "--on", mended);
  assert.match(out, /^PASS[^]*leadTransferee:\s+none/);
  // The transfer is requested at a follower.
  assert.match(
    (await runQuorate("replay", path, "--on", "etcd-3.6")).out,
    /now +Skipped: the model/,
  );
});

test("a cycle in which no state repeats is undecided", async () => {
  const config = {
    variant: "etcd-3.4",
    scenario: "bootstrap",
    members: 2,
    crashes: 1,
    restarts: 0,
  };
  const { traces } = await check(config, { properties: ["StableLeaderReachable"] });
  const counter = save(
    "counter.mjs",
    `export const variant = { extends: "etcd-3.4", own: { steps: 0 },
      step: (node, input, rules, base) => base({ ...node, own: { steps: node.own.steps + 1 } }, input, rules) };`,
  );
  const path = save("cycle.json", traces["StableLeaderReachable"]);
  const { code, out } = await runQuorate("replay", path, "--on", counter);
  assert.equal(code, 3);
  assert.match(out, /^UNKNOWN +counter may still violate/);
});

test("a deadlock remains only if messages still keep time from passing", async () => {
  const echo = save(
    "echo.mjs",
    `export const variant = { extends: "etcd-3.1.4", step(node, input, rules, base) {
      const m = input.message;
      return m ? { node, events: [], sent: [{ ...m, from: m.to, to: m.from, term: node.term }] } : base(node, input, rules);
    } };`,
  );
  const trace = readTraceFile("traces/examples/livelock.trace.json");
  const path = save("deadlock.json", {
    ...trace,
    variant: "echo",
    rules: { ...trace.rules, module: resolveVariant(echo).rules.module },
    claim: { kind: "deadlock", property: "StableLeaderReachable" },
    steps: trace.steps.slice(0, trace.steps.findIndex(({ sent }) => sent.length > 0) + 1),
  });
  assert.equal((await runQuorate("replay", path, "--on", echo)).code, 1);
  assert.equal((await runQuorate("replay", path, "--on", "etcd-3.1.4")).code, 0);
});

test("a trace that misquotes its log is invalid input", async () => {
  const trace = readTraceFile(incident);
  const { lines } = trace.history!;
  const text = lines[1]!.text!.replace("152", "153");
  const history = { ...trace.history, lines: lines.with(1, { ...lines[1]!, text }) };
  const path = save("misquoted.json", { ...trace, history });
  const { code, err } = await runQuorate("replay", path, "--on", "etcd-3.4");
  assert.equal(code, 2);
  assert.match(err, /history.lines\[1\].text/);
});
