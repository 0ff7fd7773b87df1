/** Specifies a module's `quorum`: what is a valid one, and how the step and the plan obey it. */

import { expect, test } from "vitest";

import { buildModel } from "#checker/model-check/options/setup.ts";
import { isStartAllowed } from "#checker/model-check/modules/declarations/design.ts";
import {
  electsWithoutMajority,
  findQuorumProblem,
  presumesMajorities,
} from "#checker/model-check/modules/declarations/quorum.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { findCommittableIndex, hasQuorumTo } from "#model/raft/quorum.ts";
import type { QuorumRule } from "#model/raft/rules.ts";
import { check } from "#test/support/api.ts";
import { buildPeerProgress, buildRules } from "#test/support/builders.ts";
import { findCase } from "#test/support/corpus.ts";
import { buildState, type Fields } from "#test/support/executions.ts";
import { planFor, selectTasks } from "#test/support/plan.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { specify } from "#test/support/specify.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import { checkPart } from "./designs.support.ts";
import { writeFile } from "./modules.support.ts";
import { resolveExampleVariantPath } from "./support.ts";

const majority: QuorumRule = ({ ids, voters }) => 2 * ids.length > voters.length;

test.for<[unknown, RegExp]>([
  [2, /^quorum: expected a function/],
  [() => 1, /expected true or false, got 1/],
  [() => false, /"ids":\[1\],"voters":\[1\].*expected true, because these are all voters/],
  [() => true, /"ids":\[\].*expected false/],
  [
    ({ ids, voters }: Parameters<QuorumRule>[0]) => [1, voters.length].includes(ids.length),
    /remain one/,
  ],
  [({ ids }: { ids: number[] }) => ids.sort().length > 0, /it threw/],
  [(query: Parameters<QuorumRule>[0]) => query.purpose !== "commit" && majority(query), /"commit"/],
  [(query: Parameters<QuorumRule>[0]) => query.purpose !== "elect" && majority(query), /"elect"/],
  [
    (query: Parameters<QuorumRule>[0]) => !query.ids.includes(7) && majority(query),
    /"voters":\[7\]/,
  ],
  [() => Math.random() < 2, /it threw/],
])("a bad declaration gets one error (%#)", ([quorum, message]) => {
  expect(findQuorumProblem(quorum)).toMatch(message);
});

test("the outgoing voters follow the declared rule too", () => {
  const membership = { voters: buildRules().members, learners: [] };
  const joint = { ...membership, outgoing: { ...membership, autoLeave: true } };
  const quorum: QuorumRule = ({ ids }) => ids.length > 0;
  expect(hasQuorumTo("elect", { quorum }, joint, (id) => id === 1)).toBe(true);
});

test("half of the voters are no majority", () => {
  const half: QuorumRule = (query) =>
    query.purpose === "elect" && 2 * query.ids.length >= query.voters.length;
  expect([half, majority].map(electsWithoutMajority)).toEqual([true, false]);
});

test("the highest index that a declared quorum has replicated can be committed", () => {
  const progress = [6, 4, 2].map((match, i) => buildPeerProgress(i + 1, { match }));
  const findWith = (needed: number) => {
    const quorum: QuorumRule = ({ purpose, ids }) => purpose === "commit" && ids.includes(needed);
    const rules = { ...buildRules(), quorum };
    return findCommittableIndex(rules, { voters: rules.members, learners: [] }, progress);
  };
  expect([1, 2, 3].map(findWith)).toEqual([6, 4, 2]);
});

/** Members 1 and 2 of five can elect a leader. The others follow member 5 in term 5, and have its entry. */
function isPresumed([first, second, others]: [Fields, Fields, Fields?]): boolean {
  const outside = { term: 4, lead: 0, log: "444" };
  const members = [
    { ...outside, ...first },
    { ...outside, ...second },
    ...Array<Fields>(3).fill({ lead: 5, vote: 5, ...others }),
  ];
  const quorum: QuorumRule = ({ purpose, ids }) =>
    purpose === "elect" && ids.includes(1) && ids.includes(2);
  return presumesMajorities(buildState(members).localStates, quorum);
}

specify("only majorities can have led to a start", isPresumed, {
  yes: {
    "a quorum has missed the term of a leader": [{}, {}, { log: "444" }],
    "it has missed the term of an entry": [{}, {}, { lead: 0 }],
    "one has missed the term, and the other can still vote": [{}, { term: 5 }],
    "both lack a committed entry": [{ term: 5 }, { term: 5 }, { commit: 4 }],
  },
  no: {
    "the term had no leader": [{}, {}, { lead: 0, log: "444" }],
    "neither can campaign in it": [{ term: 5 }, { term: 5 }],
    "one has voted in it": [{}, { term: 5, vote: 5 }],
    "one has an entry of it": [{}, { term: 5, log: "4445" }, { commit: 4 }],
    "one is past it": [{}, { term: 6 }],
    "a majority could vote again too": [{}, {}, { vote: 0, log: "444" }],
  },
});

test("in joint consensus, each set of voters needs a quorum of its own", () => {
  const [voters, old] = [
    [3, 4, 5],
    [1, 2, 3],
  ] as NodeId[][];
  const joint = {
    voters: voters!,
    learners: [],
    outgoing: { voters: old!, learners: [], autoLeave: true },
  };
  const suffice = (...ids: number[]) =>
    hasQuorumTo("elect", { quorum: majority }, joint, (id) => ids.includes(id));
  expect([suffice(3, 4, 5), suffice(1, 2, 3), suffice(2, 3, 4)]).toEqual([false, false, true]);
});

/** Lists the everyday faults that a design does not have to survive. */
function listSpared(variant: string, fault = "everydayFault"): string[] {
  const { omitted } = selectTasks(planFor(variant), fault);
  expect(omitted.every(({ verdict }) => verdict === "not checked")).toBe(true);
  return [...new Set(omitted.map(({ search }) => search.id))].sort();
}

test("a fault spares only the member that the quorums need", () => {
  const variant =
    writeFile(`export const variant = { extends: "etcd-3.6", quorum: ({ ids, voters }) =>
    2 * ids.length > voters.length && (ids.includes(2) || !voters.includes(2)) };`);
  expect(listSpared(variant, "follower-returns")).toEqual(["follower-returns/mn-1"]);
});

test("a design that needs one member may exclude the starts in which that member follows", () => {
  const variant = writeFile(`export const variant = { extends: "etcd-3.6",
    quorum: ({ ids, voters }) => 2 * ids.length > voters.length && (ids.includes(2) || !voters.includes(2)),
    allowsStart: (nodes) => nodes.every(({ id, role }) => role !== "leader" || id === 2) };`);
  expect(listSpared(variant, "follower-returns")).toEqual(["follower-returns/mn-1"]);
});

test("a module's file may pass a quorum for one step", () => {
  const variant = writeFile(`export const variant = { extends: "etcd-3.6",
    step: (node, input, rules, base) => base(node, input, { ...rules, quorum: rules.quorum }) };`);
  expect(() => planFor(variant)).not.toThrow();
});

test("no progress is asked of a design under a fault that its quorums do not survive", () => {
  expect(listSpared(findCase("commit-all"))).toHaveLength(10);
  expect(listSpared(findCase("weighted"))).toEqual([
    "follower-returns/mn-0",
    "member-down/mn-0",
    "split-votes/mn-0",
  ]);
  expect(listSpared(findCase("flex-disjoint"))).toEqual([]);
});

/** Returns five members, of which only those with these numbers took part in term 2. */
const createStart = (...informed: number[]): ScenarioFile => ({
  format: "quorate-scenario",
  version: 2,
  cluster: [..."abcde"].map((name, i) => {
    const term = informed.includes(i + 1) ? 2 : 1;
    return {
      name,
      term,
      commit: term,
      log: [
        { term: 1, last: 1 },
        { term: 2, last: 2 },
      ].slice(0, term),
    };
  }),
});

test("a start is excluded if only a quorum of the design has missed a commit", () => {
  const allows = (name: string, ...informed: number[]) =>
    isStartAllowed(buildModel(findCase(name), { scenario: createStart(...informed) }));
  expect([allows("weighted", 3, 4, 5), allows("weighted", 1, 4, 5)]).toEqual([false, true]);
  expect(allows("commit-all", 3, 4, 5)).toBe(true);
});

const small = { scenario: "bootstrap", members: 2, electionTick: 3, crashes: 0, restarts: 0 };

test.for([
  ["commit", "holds", "violated"],
  ["elect", "violated", "violated"],
] as const)("a quorum for one step holds back what would %s", async ([held, leads, commits]) => {
  const quorum: QuorumRule = (query) => query.purpose !== held && majority(query);
  const { results } = await check(
    {
      ...small,
      variant: {
        extends: "etcd-3.6",
        step: (node, input, rules, base) =>
          base(node, input, input.kind === "tick" ? rules : { ...rules, quorum }),
      },
    },
    { properties: ["EventuallyStableLeader", "EventuallyCommitted"] },
  );
  expect(results.map(({ verdict }) => verdict)).toEqual([leads, commits, "not checked"]);
});

slowTest("a scenario without the declared quorum has no stable leader", async () => {
  const scenario = "leader-down";
  const config = { variant: findCase("commit-all"), scenario, electionTick: 3 };
  const { results } = await check(config, { properties: ["EventuallyStableLeader"] });
  expect(results).toMatchObject([{ verdict: "violated" }]);
});

// Tests that the samples and the searches of a default check follow a module's `quorum`.

const everywhere = ["randomFaults", "randomStarts", "member-down"];

extendedTest.for([
  [resolveExampleVariantPath("flexible-quorums.variant.ts"), everywhere],
  [findCase("commit-all"), everywhere],
  // Its quorums need not overlap across a membership change, which every sample has.
  [findCase("weighted"), ["member-down", "follower-returns/mn-1"]],
] as const)("%s raises no alarm in %s", async ([variant, row], context) => {
  const { found } = await checkPart(variant, { row, scale: 0.05, seed: getTestSeed(context) });
  expect(found).toBe("pass");
});

extendedTest("quorums that do not overlap are unsafe", async (context) => {
  const part = { row: "random-faults", seed: getTestSeed(context) };
  expect((await checkPart(findCase("flex-disjoint"), part)).verdict).toBe("fail");
});
