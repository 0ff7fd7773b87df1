/**
 * Tests the term-by-term proof from the initial state of a scenario (see scenario-start.ts): which states it
 * declines, and that it proves no unsafe rules. coverage.test.ts shows that its states include the real ones.
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";

import { invariantSearch } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { coversScope, isViolated, listReasons } from "#checker/core/findings/finding.ts";
import { describeReason } from "#checker/core/findings/reasons.ts";
import { safetyProperties } from "#checker/core/properties/properties.ts";
import { createScenarioStart } from "#checker/model-check/methods/proofs/any-network/scenario-start.ts";
import { termByTermProofInScenario } from "#checker/model-check/methods/proofs/any-network/term-by-term-proof.ts";
import { createDeliveryInput } from "#checker/model-check/methods/proofs/any-network/term-model.ts";
import { Random } from "#checker/core/random.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { findBuiltInVariant } from "#checker/model-check/options/variant-files.ts";
import { isMessage, lastEntry, update } from "#checker/model-check/modules/helpers.ts";
import { loadVariantModuleObject } from "#checker/model-check/modules/loading/load.ts";
import { mutantVariants } from "#checker/model-check/modules/mutants.ts";
import type { VariantModule } from "#checker/model-check/modules/types.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { buildMessage } from "#test/support/builders.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan } from "#test/support/plan.ts";
import { findProofFailure, tryProof, tryScenarioStart } from "#test/support/proofs.ts";
import { arbitraryCluster, type InitialMember } from "#test/support/random-cluster.ts";
import {
  memberNames,
  runComparisonOnGeneratedInputs,
  tryResolveModel,
} from "#test/support/random-config.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";

type Variant = Parameters<typeof buildModel>[0];
type ModuleStep = NonNullable<VariantModule["step"]>;

const ask = (setup: ModelSetup, maxNewEntries: number) =>
  ({ scope: { kind: "scenario", maxNewEntries }, setup, properties: safetyProperties }) as const;

const prove = (variant: Variant, options: ModelOptions = {}, maxNewEntries = 1) =>
  termByTermProofInScenario.run(
    ask(buildModel(variant, { delay: 1, ...options }), maxNewEntries),
    new Limits(),
  );

/** Describes members whose terms and logs are by default those of a healthy cluster in term 2. */
function describeCluster(...members: Partial<InitialMember>[]): ModelOptions {
  const common = { term: 2, vote: "a", commit: 1, log: [{ term: 2, last: 1 }] };
  const cluster = members.map((member, i) => ({ name: "abc"[i]!, ...common, ...member }));
  return { scenario: { format: "quorate-scenario", version: 2, name: "start", cluster } };
}

const loadModule = (step: ModuleStep): Variant =>
  loadVariantModuleObject({ extends: "etcd-3.6", step }, (name) => findBuiltInVariant(name)!);

test("in rejoin, logs are sliced at five indexes, and an append may begin in either gap", () => {
  const { cuts } = createScenarioStart(buildModel("etcd-3.6", { delay: 1 }), 2);
  expect(cuts.ends).toEqual([0, 2602517, 2603551, 2603552, 2603553]);
  expect(cuts.starts).toEqual([
    0, 1, 2602516, 2602517, 2602518, 2603550, 2603551, 2603552, 2603553,
  ]);

  const append = (index: number) => createDeliveryInput(buildMessage("MsgApp", { index }));
  expect(cuts.toSearchedInput(append(2602519))).toEqual(append(2603550));
  expect(cuts.toSearchedInput(append(2602518))).toEqual(append(2602518));
  expect(cuts.toSearchedInput(append(2602517))).toEqual(append(2602517));
  const moved = cuts.toAnyInput(append(2603550), new Random(1));
  expect(moved).not.toEqual(append(2603550));
  expect(cuts.toSearchedInput(moved)).toEqual(append(2603550));
});

const forgetsCommit = loadModule((node, input, rules, base) =>
  base(input.kind === "restart" ? { ...node, commit: 0 } : node, input, rules),
);
const leader = { role: "leader" } as const;
const inTerm3 = {
  term: 3,
  vote: "b",
  log: [
    { term: 2, last: 1 },
    { term: 3, last: 2 },
  ],
};
const longer = { commit: 2, log: [{ term: 2, last: 2 }] };

test.for<[string, Variant, ModelOptions]>([
  ["compactions", "etcd-3.6", { compactions: 1 }],
  ["transfers", "etcd-3.6", { transfers: 1 }],
  ["membership", "etcd-3.6", { scenario: "replace-member" }],
  ["their own rules", "etcd-3.6", { set: ["mn-1.preVote=false"] }],
  ["lack Raft's invariants", "etcd-3.6", describeCluster({ ...leader, ...longer }, {}, {})],
  ["deposed leader", "etcd-3.6", describeCluster(leader, { ...leader, ...inTerm3 }, inTerm3)],
  ["a term before", "mutant:minority-quorum", describeCluster({}, inTerm3, inTerm3)],
  [
    "module changes the initial state",
    forgetsCommit,
    describeCluster(leader, {}, { condition: "restarted" }),
  ],
  [
    "uncommitted entry that another has compacted",
    "etcd-3.6",
    describeCluster({ ...longer, compacted: 2 }, longer, { ...longer, commit: 1 }),
  ],
  ["too many runs or uncommitted entries", "etcd-3.6", { members: 2 }],
])("declines a start with the words %j", async ([reason, variant, options]) => {
  expect(await findProofFailure(prove(variant, options))).toContain(reason);
});

slowTest.for(["rejoin", "rejoin-far-behind", "partition", "bootstrap"])(
  "proves etcd safe in %s, and states its bound",
  async (scenario) => {
    const { findings } = await prove("etcd-3.6", { scenario });
    const proved = { verdict: "holds", maxNewEntries: 1 };
    expect(findings).toMatchObject(safetyProperties.map(() => proved));
  },
);

/** Each changes only what the proof from empty logs never sees. */
const changes: Record<string, [ModuleStep, RegExp]> = {
  "sends at most 100 entries at once": [
    (node, input, rules, base) => {
      const result = base(node, input, rules);
      const sent = result.sent.map((message) => {
        const [run] = message.entries;
        if (run === undefined || run.last <= message.index + 100) return message;
        return { ...message, entries: [{ term: run.term, last: message.index + 100 }] };
      });
      return { ...result, sent };
    },
    /ends within a run/,
  ],
  "clears its vote when it ignores a snapshot": [
    (node, input, rules, base) => {
      const result = base(node, input, rules);
      return isMessage(input, "MsgSnap") ? update(result, { vote: 0 }) : result;
    },
    /changes its vote within a term in a random execution/,
  ],
  "clears its vote if an append skips some of the entries that it lacks": [
    (node, input, rules, base) => {
      const result = base(node, input, rules);
      if (!isMessage(input, "MsgApp")) return result;
      const skipped = input.message.index - node.commit;
      return skipped > 5 && skipped < 1000 ? update(result, { vote: 0 }) : result;
    },
    /changes its vote within a term in a random execution/,
  ],
};

for (const [name, [step, reason]] of Object.entries(changes)) {
  slowTest(`proves nothing about a module that ${name}`, async () => {
    const { findings } = await prove(loadModule(step));
    expect(findings.filter(coversScope)).toEqual([]);
    expect(findings.flatMap(listReasons).map(describeReason).join()).toMatch(reason);
  });
}

slowTest("a later term begins with the votes that were cast in it", async () => {
  // It never campaigns or grants a vote, so only the initial state can give it one to forget.
  const forgetful = loadModule((node, input, rules, base) => {
    if (input.kind === "tick" || isMessage(input, "MsgVote"))
      return { ...base(node, input, rules), node, sent: [] };
    const result = base(node, input, rules);
    return input.kind === "propose" && node.vote !== node.id ? update(result, { vote: 0 }) : result;
  });
  const voted = { term: 3, vote: "b" };
  const { findings } = await prove(forgetful, describeCluster({ vote: null }, voted, voted));
  expect(findings.flatMap(listReasons).map(describeReason)).toContainEqual(
    expect.stringMatching(/changes its vote within a term in a random execution/),
  );
});

test("the audit restarts a member that is down from the node that its crash has left", async () => {
  const forgetsTerm = loadModule((node, input, rules, base) => {
    const wasDown = input.kind === "restart" && node.timeout === 0;
    return base(wasDown ? { ...node, term: 0 } : node, input, rules);
  });
  const cluster = describeCluster({}, {}, { condition: "down" });
  const { findings } = await prove(forgetsTerm, cluster);
  expect(findings.filter(coversScope)).toEqual([]);
});

extendedTest(
  "a module that votes for a shorter log after its longest wait is not proved",
  async () => {
    const tired = loadModule((node, input, rules, base) => {
      const isTired = node.electionElapsed >= 2 * rules.electionTick - 2;
      if (!isTired || !isMessage(input, "MsgVote")) return base(node, input, rules);
      const index = Math.max(input.message.index, lastEntry(node).index);
      return base(node, { ...input, message: { ...input.message, index } }, rules);
    });
    const { findings } = await prove(tired, { electionTick: 10 }, 2);
    expect(findings.filter(coversScope)).toEqual([]);
  },
);

/** The first is safe, the second needs a membership change, and the third three new entries in rejoin. */
const mayBeProved = [
  "mutant:pre-vote-changes-term",
  "mutant:reconfigures-before-committing",
  "mutant:commits-older-term-by-counting",
];

extendedTest.for(["rejoin", "bootstrap"])(
  "in %s, proves no mutant that is unsafe within the bound",
  async (scenario) => {
    const proved: string[] = [];
    for (const { name } of mutantVariants) {
      const outcome = await tryProof(prove(name, { scenario }, 2));
      if (outcome?.findings.some(coversScope)) proved.push(name);
    }
    expect(proved.filter((name) => !mayBeProved.includes(name))).toEqual([]);
  },
);

extendedTest("proves nothing where the exact search finds a violation", async (context) => {
  const inputs = fc.tuple(
    fc.constantFrom("etcd-3.4", "etcd-3.6", ...mutantVariants.map(({ name }) => name)),
    arbitraryCluster(memberNames),
  );
  // One election and one write add at most two entries.
  const faults = {
    delay: 0,
    electionTick: 2,
    maxCampaigns: 1,
    proposals: 1,
    crashes: 1,
    restarts: 1,
  };

  await runComparisonOnGeneratedInputs(context, inputs, 12, async ([variant, cluster]) => {
    const scenario = { format: "quorate-scenario", version: 2, name: "random", cluster } as const;
    const setup = tryResolveModel({ variant, scenario, ...faults });
    // Only a start that the proof accepts puts it to the test.
    if (setup === null || tryScenarioStart(setup, 2) === null) return 0;
    const exact = await invariantSearch.run(ask(setup, 2), new Limits({ maxStates: 2000 }));
    if (!exact.findings.some(isViolated)) return 0;

    const { findings } = await termByTermProofInScenario.run(ask(setup, 2), new Limits());
    expect(findings.filter(coversScope)).toEqual([]);
    return 1;
  });
});

extendedTest(
  "a module that trusts an append at the first index of a gap is not proved",
  async () => {
    const scenario = findCase("divergent-gap.json");
    const { findings } = await prove(findCase("trusts-next-index"), { scenario });
    expect(findings.filter(coversScope)).toEqual([]);
  },
);

slowTest("a check says why its proof has failed", async () => {
  const options = { members: 2, delay: 1, properties: ["NoPanic"], maxStates: 50 };
  const { culprit } = await runPlan(planFor("etcd-3.6", options));
  expect(culprit!.notes).toEqual([expect.stringMatching(/not proved either: .*too many runs/)]);
});
