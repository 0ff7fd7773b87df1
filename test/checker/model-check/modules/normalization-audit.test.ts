import { describe, expect, test } from "vitest";

import { TermNormalizationError } from "#checker/core/variant-steps/step-call.ts";
import { denormalizeCall, listCallNumbers } from "#checker/model-check/modules/step/denormalize.ts";
import {
  auditTermNormalization,
  type AuditOptions,
} from "#checker/model-check/modules/step/normalization-audit.ts";
import { findTermAndIndexConstants } from "#checker/model-check/modules/step/source-constants.ts";
import { chooseTrialValues } from "#checker/model-check/modules/step/trial-values.ts";
import type { RaftStepResult } from "#model/raft/inputs.ts";
import { lastIndex } from "#model/raft/log.ts";
import type { NodeState } from "#model/raft/node.ts";
import { largeGap } from "#model/reductions/gaps.ts";
import {
  buildMessage,
  buildNode,
  buildRules,
  type FixtureOverrides,
} from "#test/support/builders.ts";

const buildOldLog = (last: number) => ({ base: { term: 0, last: 0 }, runs: [{ term: 1, last }] });
const follower = buildNode({ term: 2, commit: largeGap, log: buildOldLog(2 * largeGap) });

/** A step, given as the fields in which its result differs from doing nothing. */
type Change = (node: NodeState) => FixtureOverrides<RaftStepResult>;

function tick(node: NodeState, change: Change) {
  const idle = { node, sent: [], events: [], drawn: 0, error: null, panic: null };
  const input = { kind: "tick", fires: false, draws: [5] } as const;
  return {
    node,
    input,
    rules: buildRules(),
    result: { ...idle, ...change(node) } as RaftStepResult,
  };
}

/** Returns why the audit rejects a step, or null. The constants are those in `source`. */
function audit(change: Change, source = "", options: Partial<AuditOptions> = {}): string | null {
  const step = (node: NodeState) => tick(node, change).result;
  const module = { file: "mine.mjs", step, constants: findTermAndIndexConstants(source) };
  const defaults = { initialTerm: 151, copiesTerms: false, seed: 0 };
  try {
    auditTermNormalization(module, tick(follower, change), { ...defaults, ...options });
    return null;
  } catch (error) {
    if (error instanceof TermNormalizationError) return error.reason;
    throw error;
  }
}

const voteIf =
  (condition: (node: NodeState) => boolean): Change =>
  (node) => ({ node: { ...node, vote: condition(node) ? 1 : 0 } });

describe("the audit", () => {
  test("accepts a step that only increments and copies", () => {
    expect(
      audit((node) => ({ node: { ...node, term: node.term + 1, commit: lastIndex(node.log) } })),
    ).toBeNull();
  });

  test("rejects a lower term", () => {
    expect(audit((node) => ({ node: { ...node, term: 1 } }))).toContain("decreases the term");
  });

  test("rejects a message in an old term, unless the search allows copies of terms", () => {
    const sendOld: Change = ({ log }) => ({
      sent: [buildMessage("MsgVote", { term: log.runs[0]!.term })],
    });
    expect(audit(sendOld)).toContain("in an old term");
    expect(audit(sendOld, "", { copiesTerms: true })).toBeNull();
  });

  test("rejects an old entry at a new index", () => {
    const log = buildOldLog(2 * largeGap + 1);
    expect(audit((node) => ({ node: { ...node, log } }))).toContain("moves entries");
  });

  test("rejects a random draw that only a concrete term causes", () => {
    expect(audit(({ term }) => ({ drawn: term > 100 ? 1 : 0 }))).toContain("drawn");
  });

  test.for<[string, (node: NodeState) => boolean]>([
    ["a short log", ({ log }) => lastIndex(log) < 7],
    ["a high term", ({ term }) => term > 1e9],
    ["the high bits of a term", ({ term }) => term >> 16 !== 0],
    ["the high bits of an index", ({ log }) => lastIndex(log) >> 28 !== 0],
    ["a ratio", ({ commit, log }) => commit > 0.9 * lastIndex(log)],
    ["the number of old terms", ({ log }) => log.runs.length > 1],
  ])("detects a condition on %s", ([, condition]) => {
    expect(audit(voteIf(condition))).toContain("node.vote");
  });

  test.for<[string, (node: NodeState) => boolean]>([
    ["term === 200", ({ term }) => term === 200],
    ["term % 70 === 0", ({ term }) => term % 70 === 0],
    ["commit === 100", ({ commit }) => commit === 100],
    ["last - commit === 100", ({ log, commit }) => lastIndex(log) - commit === 100],
  ])("detects %s by the constant in the source", ([source, condition]) => {
    expect(audit(voteIf(condition))).toBeNull();
    expect(audit(voteIf(condition), source)).toContain("node.vote");
  });

  test("tries no term below the scenario's", () => {
    expect(
      audit(
        voteIf(({ term }) => term === 100),
        "term === 100",
      ),
    ).toBeNull();
  });

  test("keeps the live terms above the old ones in a scenario with low terms", () => {
    const hasCurrentEntry = voteIf(({ term, log }) => log.runs.some((run) => run.term >= term));
    expect(audit(hasCurrentEntry, "", { initialTerm: 1 })).toBeNull();
  });

  test("suggests another name for a field of own", () => {
    expect(audit((node) => ({ node: { ...node, own: { due: node.term } } }))).toContain(
      "must end in Term or Index",
    );
    expect(audit((node) => ({ node: { ...node, own: { lostTerms: 2 } } }))).toContain(
      "if lostTerms is only a count",
    );
  });

  test("says how to select entries if an append takes the first run", () => {
    const sendFirstRun: Change = ({ term, log }) => ({
      sent: [buildMessage("MsgApp", { term, entries: log.runs.slice(0, 1) })],
    });
    expect(audit(sendFirstRun)).toMatch(/MsgApp\.entries.* do not count entries or runs/);
  });

  test("names a message by its type", () => {
    const sendFixed: Change = ({ term }) => ({
      sent: [buildMessage("MsgApp", { term, commit: largeGap })],
    });
    expect(audit(sendFixed)).toContain("MsgApp.commit");
  });
});

test("trial values keep term 0 and small gaps", () => {
  const small = { terms: [0, 1], indexes: [0, 1, 2] };
  const constants = findTermAndIndexConstants("term + index === 100");
  expect(chooseTrialValues(small, 151, constants, 0)).toEqual([small, small, small, small]);
});

test.for([
  [0, ["2 to 9"]],
  [1, ["1 to 1", "2 to 9"]],
  [8, ["1 to 8", "2 to 9"]],
  [9, ["1 to 9"]],
] as const)("a split of an old term at index %i gives the runs %j", ([index, runs]) => {
  const call = tick(follower, () => ({}));
  const values = { terms: [151], indexes: [0, 4, 9] };
  const { node } = denormalizeCall(call, listCallNumbers(call, false), values, index);
  expect(node.log.runs.map(({ term, last }) => `${term} to ${last}`)).toEqual(runs);
});
