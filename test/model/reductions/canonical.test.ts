/** Tests the canonicalizer. See model/reductions/canonical.ts for the terminology. */

import { expect, test } from "vitest";

import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import { createInitialEnvironment } from "#model/cluster/environment.ts";
import { zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import { createCanonicalizer, type CanonicalizerOptions } from "#model/reductions/canonical.ts";
import { assertFieldsEqual } from "#test/support/assertions.ts";
import {
  buildSearchConfig,
  buildLeader,
  buildLog,
  buildMember,
  buildMembers,
  buildPeerProgress,
  buildInFlightMessage,
  type MemberFixtureOverrides,
} from "#test/support/builders.ts";

/**
 * The fixed length that the canonicalizer gives to every large gap between two log indexes. The
 * true length of such a gap is discarded.
 */
const largeGap = 2 ** 20;
const leader = buildLeader();
const safety = { abstraction: "safety", symmetry: true } as const;
const progress = { abstraction: "progress" } as const;
const environment = createInitialEnvironment(
  [true, true, true],
  zeroFaultBudgets,
  buildSearchConfig(),
);

const abstractedBy = {
  progress: "termsAndCommits",
  safety: "terms",
  reads: "nothing",
  none: "nothing",
} as const;

/** Returns a function that canonicalizes states. Its calls share the canonicalizer's caches. */
function createCanonicalize(
  overrides: SearchConfigOverrides = {},
  options: Partial<CanonicalizerOptions> = {},
) {
  const config = buildSearchConfig(overrides);
  const canonicalizer = createCanonicalizer(3, {
    normalizesTerms: true,
    classes: overrides.symmetry ? [[0, 1, 2]] : [],
    searchConfig: config,
    abstracted: abstractedBy[overrides.abstraction ?? "none"],
    termsMayDiverge: false,
    areCrashesPermanent: false,
    hasClients: false,
    ...options,
  })!;
  return (...fields: MemberFixtureOverrides[]) => {
    const before = buildMembers(fields);
    const relabeling = canonicalizer.relabeling(
      before.map((member, i) => canonicalizer.signature(i, member)),
    );
    const members = before.map((member, i) => relabeling?.apply(i, member) ?? member);
    return { relabeling, members, nodes: members.map(({ node }) => node) };
  };
}

test("states that differ only in the numbering of terms and log indexes have the same canonical form", () => {
  const build = (term: number, index: number): MemberFixtureOverrides => ({
    ...buildLeader(),
    term,
    commit: index + 1,
    applied: index,
    pendingConfIndex: index + 2,
    log: { base: { term: term - 1, last: index }, runs: [{ term, last: index + 2 }] },
    progress: [
      buildPeerProgress(2, {
        match: index,
        next: index + 3,
        inflights: [index + 2],
        sentCommit: index,
        pendingSnapshot: index + 1,
      }),
    ],
    reads: {
      pending: [{ context: "a", from: 0, index, acks: [1], number: 0 }],
      postponed: [],
      count: 0,
    },
    inbox: [
      buildInFlightMessage(
        "MsgApp",
        {
          term,
          logTerm: term - 1,
          index,
          commit: index,
          rejectHint: index,
          entries: [{ term, last: index + 1 }],
        },
        1,
      ),
    ],
  });
  const canonicalize = createCanonicalize();
  expect(canonicalize(build(9, 40)).members).toStrictEqual(buildMembers([build(2, largeGap + 1)]));
  expect(canonicalize(build(2, largeGap + 1)).relabeling).toBeNull();
  expect(canonicalize(build(2, largeGap)).relabeling?.boundHit).toBe("largeGap");
});

test("re-sorts an inbox after renumbering only if the network is unordered", () => {
  const inbox = [
    buildInFlightMessage("MsgVote", { term: 10 }),
    buildInFlightMessage("MsgVote", { term: 9 }),
  ];
  const listTerms = (order: "any" | "fifo") =>
    createCanonicalize({ order })({ inbox }).members[0]!.inbox.map(({ message }) => message.term);
  expect(listTerms("any")).toStrictEqual([6, 7]);
  expect(listTerms("fifo")).toStrictEqual([7, 6]);
});

test("rounds the minimum index of a pending read up to the next index that occurs in the state", () => {
  const clients = {
    committed: 3,
    floors: [0, 2, 3],
    stale: { processIndex: 1, index: 1, floor: 2 },
  };
  const { relabeling } = createCanonicalize({}, { hasClients: true })({}, {}, {});
  expect(relabeling!.applyShared!({ ...environment, clients: clients as never })).toStrictEqual({
    ...environment,
    clients: {
      committed: largeGap + 1,
      floors: [0, largeGap + 1, largeGap + 1],
      stale: { processIndex: 1, index: 0, floor: largeGap + 1 },
    },
  });
});

test("a progress search ignores a permanently crashed member", () => {
  const listTerms = (
    config: SearchConfigOverrides,
    areCrashesPermanent: boolean,
    fields: MemberFixtureOverrides = {},
  ) =>
    createCanonicalize(config, { abstracted: "nothing", areCrashesPermanent })(
      { up: false, ...fields },
      { term: 9 },
    ).nodes.map(({ term }) => term);
  expect(listTerms(progress, true)).toStrictEqual([5, 2]);
  expect(listTerms(progress, false)).toStrictEqual([2, 6]);
  expect(listTerms({}, true)).toStrictEqual([2, 6]);
  expect(listTerms(progress, true, { applied: 0 })).toStrictEqual([5, 2]);
});

test("discards commit indexes only until a leader has committed an entry of its term", () => {
  expect(createCanonicalize(progress)({}, {}, {}).nodes[0]!.commit).toBe(0);
  expect(createCanonicalize(safety)({}, {}, {}).nodes[0]!.commit).not.toBe(0);
  for (const { commit } of createCanonicalize(progress)(leader, { lead: 0 }).nodes)
    expect(commit).not.toBe(0);
});

test("safety and progress searches merge the terms of entries once no member can append in those terms", () => {
  for (const config of [progress, safety, { ...safety, symmetry: false }]) {
    expect(createCanonicalize(config)({}, {}, {}).nodes[0]!.log.runs).toHaveLength(1);
    expect(
      createCanonicalize(config)({ role: "candidate" }, {}, {}).nodes[0]!.log.runs,
    ).toHaveLength(2);
  }
  for (const symmetry of [false, true])
    expect(createCanonicalize({ symmetry })({}, {}, {}).nodes[0]!.log.runs).toHaveLength(2);
});

test("symmetry reduction sorts the members and permutes their clocks accordingly", () => {
  const members = [7, 5, 6].map((term) => ({ term, lead: 0 }));
  const { relabeling, nodes } = createCanonicalize(
    { symmetry: true },
    { normalizesTerms: false },
  )(...members);
  assertFieldsEqual(nodes, [
    { id: 3, term: 7 },
    { id: 1, term: 5 },
    { id: 2, term: 6 },
  ]);
  assertFieldsEqual(relabeling, {
    processIndexes: [2, 0, 1],
    boundHit: null,
    alternative: undefined,
  });
  expect(relabeling!.applyShared!({ ...environment, clocks: [1, 0, 0] }).clocks).toStrictEqual([
    0, 0, 1,
  ]);
});

test("symmetry reduction breaks ties by commit index only in a safety search or if there are client reads", () => {
  const members = [4, 3, 5].map((commit) => ({ commit, lead: 0 }));
  expect(
    createCanonicalize({ symmetry: true })(...members).relabeling!.processIndexes,
  ).toBeUndefined();
  expect(
    createCanonicalize({ symmetry: true }, { hasClients: true })(...members).relabeling!
      .processIndexes,
  ).toStrictEqual([1, 0, 2]);
  expect(createCanonicalize(safety)(...members).relabeling!.processIndexes).toStrictEqual([
    1, 0, 2,
  ]);
});

const stale: MemberFixtureOverrides = { role: "preCandidate", lead: 0, log: buildLog("444") };

test("caches relabelings, and gives different relabelings different keys", () => {
  const states = [
    [leader, {}, {}],
    [leader, { commit: 4 }, {}],
    [{}, {}, stale],
  ];
  const canonicalize = createCanonicalize(safety);
  expect(new Set(states.map((state) => canonicalize(...state).relabeling!.key)).size).toBe(
    states.length,
  );
  for (const cached of [canonicalize, createCanonicalize(progress)])
    expect(cached({}, {}, stale).relabeling).toBe(cached({}, {}, stale).relabeling);
});

test("when an index gap of unknown length shrinks by one, a safety search explores both a small and a large gap, and other searches report the largeGap bound", () => {
  const member = {
    lead: 0,
    commit: largeGap,
    log: { base: { term: 4, last: largeGap }, runs: [] },
  };
  const { relabeling, nodes } = createCanonicalize(safety)(member, member, member);
  assertFieldsEqual(relabeling, { boundHit: null, alternative: { boundHit: null } });
  expect(nodes[0]!.commit).toBe(largeGap + 1);
  expect(relabeling!.alternative!.apply(0, buildMember(member)).node.commit).toBe(2);
  assertFieldsEqual(createCanonicalize({ symmetry: true })(member, member, member).relabeling, {
    boundHit: "largeGap",
    alternative: undefined,
  });
  expect(createCanonicalize(safety)({}, {}, {}).relabeling!.alternative).toBeUndefined();
});

test("a safety search without symmetry also explores both lengths of a term gap that shrinks by one", () => {
  const options = { termsMayDiverge: true, abstracted: "nothing" } as const;
  const members = [{ term: 7 }, { term: 7 }, { term: 7 + largeGap - 1 }];
  const { relabeling } = createCanonicalize({ abstraction: "safety" }, options)(...members);
  const measureGap = ({ apply }: NonNullable<typeof relabeling>): number =>
    apply(2, buildMember(members[2])).node.term - apply(0, buildMember(members[0])).node.term;
  expect(relabeling!.boundHit).toBeNull();
  expect([relabeling!, relabeling!.alternative!].map(measureGap)).toStrictEqual([largeGap, 2]);
  assertFieldsEqual(createCanonicalize(progress, options)(...members).relabeling, {
    boundHit: "largeGap",
    alternative: undefined,
  });
});

test("reports the largeGap bound even when other reductions also apply", () => {
  const last = largeGap - 5;
  const short = { commit: last, log: { base: { term: 4, last }, runs: [] } };
  const long = { ...short, log: { ...short.log, runs: [{ term: 5, last: last + 1 }] } };
  const canonicalize = createCanonicalize(safety);
  expect(canonicalize(long, long, { ...stale, ...short }).relabeling!.boundHit).toBe("largeGap");
  expect(canonicalize({ ...leader, ...long, progress: [] }, long, long).relabeling!.boundHit).toBe(
    "largeGap",
  );
});

test("symmetry reduction sorts members by their election timers", () => {
  const members = [2, 1, 3].map((electionElapsed) => ({ electionElapsed, lead: 0 }));
  expect(createCanonicalize(safety)(...members).relabeling!.processIndexes).toStrictEqual([
    1, 0, 2,
  ]);
});
