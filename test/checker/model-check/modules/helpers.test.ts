/** Tests the functions that modules import from "quorate", and the `base` that modules are given. */

import { expect, test } from "vitest";

import {
  andThen,
  appendEntries,
  appliedMembership,
  campaign,
  commitTo,
  deliverToSelf,
  createCluster as openCluster,
  entriesAfter,
  ignore,
  isMessage,
  lastEntry,
  membershipAt,
  send,
  step,
  stepDown,
  termAt,
  truncateLog,
  updateProgress,
  type VariantStepResult,
} from "#checker/api.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { check } from "#test/support/api.ts";
import { buildModelSetup } from "#test/support/model.ts";
import { writeFile, writeModule } from "./modules.support.ts";

const tick = { kind: "tick", fires: false, draws: [7, 7, 7, 7] } as const;

function findMember(variant: string, role: string) {
  const { initial, getMember } = openCluster({
    variant,
    scenario: "leader-crash",
    electionTick: 5,
  });
  return getMember(initial, initial.members.find((member) => member.role === role)!.name);
}

for (const variant of ["etcd-3.1.4", "etcd-3.4", "etcd-3.6"]) {
  test(`campaign does what an election timeout does in ${variant}`, () => {
    const { node, rules } = findMember(variant, "follower");
    const expected = step({ ...node, electionElapsed: 9 }, tick, rules);
    const actual = campaign(ignore({ ...node, electionElapsed: 2 }), tick, rules);
    expect([actual.node, actual.sent]).toStrictEqual([expected.node, expected.sent]);
    const leader = findMember(variant, "leader").node;
    expect(campaign(ignore(leader), tick, rules).node).toStrictEqual(leader);
  });

  test(`stepDown does what a failed quorum check does in ${variant}, and keeps earlier messages`, () => {
    const { node, rules } = findMember(variant, "leader");
    const progress = node.progress.map((peer) => ({ ...peer, recentActive: false }));
    const expected = step({ ...node, progress, electionElapsed: 4 }, tick, rules);
    const earlier = send(ignore(node), 2, "MsgTimeoutNow");
    const actual = stepDown(earlier, tick, rules);
    expect([actual.node, actual.sent]).toStrictEqual([expected.node, earlier.sent]);
    expect(actual.events).toStrictEqual(expected.events.slice(1));
  });
}

test("commitTo does what a quorum's acknowledgment does, which deliverToSelf can stand in for", () => {
  const { node, rules } = findMember("etcd-3.4", "leader");
  const base = step as unknown as Parameters<typeof deliverToSelf<VariantStepResult>>[4];
  const written = andThen(ignore(node), (next) =>
    base(next, { kind: "propose", draws: [] }, rules),
  );
  const { index } = lastEntry(written.node);
  const from = written.sent[0]!.to;
  const acked = deliverToSelf(written, { type: "MsgAppResp", from, index }, tick, rules, base);
  const committed = commitTo(written, index, tick, rules);
  expect([committed.node.commit, acked.node.commit]).toStrictEqual([index, index]);
  expect(committed.sent).toStrictEqual(acked.sent);
  expect(acked.sent.slice(0, 2)).toStrictEqual(written.sent);
  expect(commitTo(committed, index - 1, tick, rules).sent).toStrictEqual(committed.sent);
  expect(() => commitTo(written, index + 1, tick, rules)).toThrow(/an entry in the log/);
});

test("termAt knows the terms from the last compacted entry to the end of the log", () => {
  const log = { base: { term: 2, last: 4 }, runs: [{ term: 3, last: 6 }] };
  const terms = [3, 4, 5, 6, 7].map((index) => termAt({ log }, index));
  expect(terms).toStrictEqual([0, 2, 3, 3, 0]);
});

test("appliedMembership counts a change once it is applied", () => {
  const { node, rules } = findMember("etcd-3.4", "follower");
  expect(appliedMembership(node, rules)).toStrictEqual({ voters: [1, 2, 3], learners: [] });
  const membership = { voters: [1, 2], learners: [] };
  const runs = [{ term: 1, last: 2, change: { kind: "addLearner", member: 3 } }] as const;
  const log = { base: { term: 0, last: 0, membership }, runs };
  expect(appliedMembership({ log, applied: 1 }, rules)).toStrictEqual(membership);
  expect(appliedMembership({ log, applied: 2 }, rules).learners).toStrictEqual([3]);
});

test("membershipAt and truncateLog count a change from its index on", () => {
  const { node, rules } = findMember("etcd-3.4", "follower");
  expect(membershipAt(node, 1, rules)).toStrictEqual({ voters: [1, 2, 3], learners: [] });
  const base = { term: 1, last: 2, membership: { voters: [1, 2], learners: [] } };
  const runs = [{ term: 1, last: 5, change: { kind: "addLearner", member: 3 } }] as const;
  const log = { base, runs };
  expect(membershipAt({ log }, 4, rules).learners).toStrictEqual([]);
  expect(membershipAt({ log }, 5, rules).learners).toStrictEqual([3]);
  expect(truncateLog({ log }, 9)).toStrictEqual(log);
  expect(truncateLog({ log }, 4)).toStrictEqual({ base, runs: [{ term: 1, last: 4 }] });
  expect(truncateLog({ log }, 0)).toStrictEqual({ base, runs: [] });
});

test("send and lastEntry build etcd's vote request", () => {
  const { node, rules } = findMember("etcd-3.4", "follower");
  const { node: candidate, sent } = campaign(ignore(node), tick, rules);
  const { term: logTerm, index } = lastEntry(candidate);
  const message = sent[0]!;
  expect(send(ignore(candidate), message.to, "MsgVote", { logTerm, index }).sent).toStrictEqual([
    message,
  ]);
  const input = { kind: "deliver", message, draws: [] } as const;
  expect([
    isMessage(input, "MsgApp", "MsgVote"),
    isMessage(input, "MsgApp"),
    isMessage(tick, "MsgVote"),
  ]).toStrictEqual([true, false, false]);
});

test("a module imports the helpers without an installation, and nothing else", async () => {
  const config = {
    scenario: "leader-crash",
    electionTick: 2,
    crashes: 0,
    restarts: 0,
    proposals: 0,
  };
  const options = { properties: ["StepDowns:0"] };
  const body = 'if (node.role === "leader") return stepDown(r, input, rules)';
  const variant = writeModule(body, 'import { stepDown } from "quorate";');
  expect((await check({ variant, ...config }, options)).results[0]?.verdict).toBe("violated");
  await expect(
    check(
      { variant: writeModule("check()", 'import { check } from "quorate";'), ...config },
      options,
    ),
  ).rejects.toThrow(/can import only types and andThen, .* from "quorate", not check/);
});

test("the durable fields of own survive a crash, and the others do not", () => {
  const write = (durable: string) =>
    writeFile(`export const variant = { extends: "etcd-3.4", own: { kept: 0, lost: 0 }, init: () => ({}), durable: ${durable},
      step: (node, input, rules, base) => base(node, input, rules) };`);
  const cluster = createReducedCluster(
    buildModelSetup(write('["kept"]'), { scenario: "leader-crash" }),
  );
  let member = cluster.initial[0].localStates.find(({ node }) => node.role === "leader")!;
  member = { ...member, node: { ...member.node, own: { kept: 1, lost: 1 } } };
  for (const kind of ["crash", "restart"]) {
    const { transitions } = cluster.transitions(member.node.id - 1, member);
    member = transitions.find((transition) => transition.kind === kind)!.localState;
    expect(member.node.progress).toStrictEqual([]);
  }
  expect(member.node.own).toStrictEqual({ kept: 1, lost: 0 });
  expect(() => resolveVariant(write('["keep"]'))).toThrow(
    /variant\.durable: .* which has kept, lost/,
  );
});

test("the base of a module that extends a mutant has the mutant's bug", async () => {
  const variant = writeFile(`export const variant = { extends: "mutant:term-not-kept-over-restart",
    step: (node, input, rules, base) => base(node, input, rules) };`);
  const config = { variant, scenario: "leader-crash", electionTick: 2 };
  const { results } = await check(config, { properties: ["TermMonotonic"] });
  expect(results[0]?.verdict).toBe("violated");
});

test("a module in TypeScript may import all helpers under one name", () => {
  const file = writeFile(
    `import * as quorate from "quorate";
    export const variant = { extends: "etcd-3.6", description: typeof quorate.ignore,
      step: (node, input, rules, base) => base(node, input, rules) };`,
    "namespace-import.ts",
  );
  expect(resolveVariant(file).description).toContain("function");
});

const run = (term: number, last: number) => ({ term, last });
const compacted = { log: { base: run(1, 2), runs: [run(1, 4), run(2, 6)] } };

test("entriesAfter returns the runs after an index, unless they are compacted", () => {
  expect(entriesAfter(compacted, 2)).toStrictEqual([run(1, 4), run(2, 6)]);
  expect(entriesAfter(compacted, 4)).toStrictEqual([run(2, 6)]);
  expect(entriesAfter(compacted, 6)).toStrictEqual([]);
  expect(() => entriesAfter(compacted, 1)).toThrow(/not before the last compacted entry/);
});

test("appendEntries drops entries only from a conflict on, and leaves no gap", () => {
  const append = (index: number, ...entries: ReturnType<typeof run>[]) =>
    appendEntries(compacted, index, entries).runs;
  expect(append(2, run(1, 3))).toStrictEqual(compacted.log.runs);
  expect(append(4)).toStrictEqual(compacted.log.runs);
  expect(append(6, run(2, 7))).toStrictEqual([run(1, 4), run(2, 7)]);
  expect(append(2, run(1, 3), run(3, 4))).toStrictEqual([run(1, 3), run(3, 4)]);
  for (const index of [1, 7]) expect(() => append(index, run(3, 9))).toThrow(/entry in the log/);
});

test.for([
  ["an entry with an index", [{ term: 3, index: 7 }]],
  ["a run without a term", [{ last: 7 }]],
  ["a list of terms", [3, 3]],
  ["a missing run", [undefined]],
  ["a sparse list", new Array<never>(2)],
] as const)("appendEntries refuses %s", ([, entries]) => {
  expect(() => appendEntries(compacted, 6, entries as never)).toThrow(/list of runs such as/);
});

test.for([
  ["runs out of order", [run(3, 9), run(4, 7)]],
  ["an empty run", [run(3, 7), run(4, 7)]],
  ["a run that ends at the index", [run(3, 6)]],
  ["a count in place of the last index", [run(3, 1)]],
] as const)("appendEntries refuses %s", ([, entries]) => {
  expect(() => appendEntries(compacted, 6, entries)).toThrow(/must be above index/);
});

test("updateProgress changes one member, and refuses an unknown member or field", () => {
  const result = ignore(findMember("etcd-3.6", "leader").node);
  const [first, ...others] = result.node.progress;
  const { progress } = updateProgress(result, first!.id, { next: 99 }).node;
  expect(progress).toStrictEqual([{ ...first, next: 99 }, ...others]);
  expect(() => updateProgress(result, 9, {})).toThrow(/member in node.progress/);
  expect(() => updateProgress(result, 1, { nextIndex: 1 } as never)).toThrow(/"nextIndex"/);
});
