/** Member symmetry: renaming commutes with every step, and hides nothing from what it is used for. */

import assert from "node:assert/strict";
import test from "node:test";

import fc from "fast-check";

import { evaluateInvariants } from "../../../checker/check/evaluate.ts";
import { noSearchLimits } from "../../../checker/explore/explore.ts";
import { createStateMachine, concretizePath } from "../../../checker/check/concretize.ts";
import type { ClusterInvariant } from "../../../checker/properties/invariants.ts";
import { adaptUserProperty } from "../../../checker/properties/user-property.ts";
import {
  canonicalizeState,
  computeSuccessors,
  applyRelabelling,
  globalStateKey,
} from "../../../checker/explore/successors.ts";
import {
  findProgressProperty,
  findInvariant,
  safetyProperties,
} from "../../../checker/properties/properties.ts";
import { createCluster, resolveSetup } from "../../../checker/check/setup.ts";
import type { ModelSetup } from "../../../checker/check/setup.ts";
import { createSilentContext } from "../../../checker/check/search-context.ts";
import { rejectUnsoundReductions, planSearches } from "../../../checker/check/plan.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import { permuteEnvironment } from "../../../model/cluster/environment.ts";
import { decodeStepDownSender } from "../../../model/cluster/edge-labels.ts";
import { mutantVariants } from "../../../model/cluster/variants.ts";
import { defaultSearchConfig, overrideSearchConfig } from "../../../model/cluster/config.ts";
import type { SearchConfig } from "../../../model/cluster/config.ts";
import {
  computeSymmetryClasses,
  listSymmetryPermutations,
  createMemberPermuter,
} from "../../../model/reductions/symmetry.ts";
import type { MemberObservation } from "../../../model/cluster/member.ts";
import { replayTraceSteps } from "../../../traces/trace/replay.ts";
import { assertForRandomSetups, withSearchOverrides } from "../../support/random-config.ts";
import { exploreWithTestDefaults } from "./search-helpers.ts";
import { isSlowSuite } from "../../support/suite.ts";

type State = ClusterTransitionSystem["initial"][number];

const times = (runs: number): number => (isSlowSuite ? 12 * runs : runs);

const symmetricOf = (question: ModelSetup): ClusterTransitionSystem =>
  createCluster(withSearchOverrides(question, { symmetry: true }));

/** What a state offers, without names: where each step leads, renamed as asked. */
function offered(
  cluster: ClusterTransitionSystem,
  state: State,
  renamed: (state: State) => State = (after) => after,
): readonly string[] {
  const { steps, refused } = computeSuccessors(cluster, state);
  const led = steps.map(({ transition, edgeLabels, after }) => {
    const flags = edgeLabels - (decodeStepDownSender(edgeLabels) << 5);
    return `${transition.kind} ${flags} ${globalStateKey(cluster, renamed(after))}`;
  });
  // Which of several bounds refuses a step first is a matter of order.
  return [...led.sort(), `refused ${refused.length}`];
}

test("renaming members commutes with every step of every variant, mutant, scenario and network", async (context) => {
  let compared = 0;
  await assertForRandomSetups(context, times(10), async (question, random) => {
    const cluster = symmetricOf(question);
    const symmetries = cluster.canonical?.symmetries ?? [];
    let state: State = cluster.initial[0];
    for (const number of random) {
      const renaming = symmetries[number % symmetries.length];
      if (renaming === undefined) return;
      const renamed = (after: State): State => applyRelabelling(after, renaming);
      const [found, expected] = [
        offered(cluster, renamed(state)),
        offered(cluster, state, renamed),
      ];
      assert.deepEqual(found, expected, renaming.key);
      compared += 1;
      const { steps } = computeSuccessors(cluster, state);
      const step = steps[number % Math.max(1, steps.length)];
      if (step === undefined) return;
      state = step.after;
    }
  });
  context.diagnostic(`${compared} states compared with a renamed one`);
  assert.ok(compared > 100, "too few states were compared");
});

type OrbitOf = (state: State) => string;

/** The same text for a state and every renaming of it; the key of each part is made once. */
function orbitsIn(
  cluster: ClusterTransitionSystem,
  { searchConfig, scenario }: ModelSetup,
): OrbitOf {
  const unchanged = cluster.initial[0].localStates.map((_, processIndex) => processIndex);
  const classes = computeSymmetryClasses(cluster.processCount, scenario);
  const renamings = [unchanged, ...listSymmetryPermutations(cluster.processCount, classes)];
  const renamers = renamings.map((to) => createMemberPermuter(to, searchConfig));
  const keys = renamings.map(() => new Map<State["localStates"][number], string>());
  const keyOf = (localState: State["localStates"][number], at: number): string => {
    const known = keys[at]?.get(localState);
    if (known !== undefined) return known;
    const key = cluster.localStateKey(renamers[at]?.(localState) ?? localState);
    keys[at]?.set(localState, key);
    return key;
  };
  return ({ localStates, shared }) => {
    const texts = renamings.map((to, at) => {
      const placed = localStates.map((_, processIndex) =>
        keyOf(localStates[to.indexOf(processIndex)] as State["localStates"][number], at),
      );
      return [...placed, cluster.sharedKey(permuteEnvironment(shared, to))].join("|");
    });
    return texts.sort()[0] ?? "";
  };
}

const sizeMax = isSlowSuite ? 2000 : 250;

/** Of each orbit found at the depths that a search has seen whole, the least depth. */
async function orbitsOf(cluster: ClusterTransitionSystem, orbitOf: OrbitOf) {
  const limits = { ...noSearchLimits, maxStates: sizeMax };
  const explored = await exploreWithTestDefaults(cluster, { limits, keepsGraph: true });
  const depths = new Map<string, number>();
  for (let number = 0; number < explored.states; number += 1) {
    const orbit = orbitOf(explored.stateAt(number));
    const depth = explored.pathTo(number).length - 1;
    depths.set(orbit, Math.min(depths.get(orbit) ?? depth, depth));
  }
  const wholeTo = explored.stopReason === null ? Infinity : explored.depth - 1;
  return { depths, wholeTo, states: explored.states, explored };
}

/** Steps that can be taken from the real first state, to one that a state of a search stands for. */
function walked(
  cluster: ClusterTransitionSystem,
  explored: Awaited<ReturnType<typeof orbitsOf>>["explored"],
  to: number,
) {
  const path = explored.pathTo(to);
  const taken = concretizePath(cluster, path.slice(1));
  return taken?.at(-1)?.after ?? cluster.initial[0];
}

test("with symmetry a search finds each class of states, at its least depth, and no other", async (context) => {
  let [classes, fewer] = [0, 0];
  await assertForRandomSetups(context, times(8), async (given) => {
    const question = withSearchOverrides(given, { por: false });
    const [named, symmetric] = [createCluster(question), symmetricOf(question)];
    const orbitOf = orbitsIn(named, question);
    const [full, reduced] = [await orbitsOf(named, orbitOf), await orbitsOf(symmetric, orbitOf)];
    const to = Math.min(full.wholeTo, reduced.wholeTo);
    const upTo = ({ depths }: typeof full) => [...depths].filter(([, depth]) => depth <= to).sort();
    assert.deepEqual(upTo(reduced), upTo(full));
    const last = reduced.explored.states - 1;
    for (const state of [last, Math.floor(last / 2)]) {
      const real = canonicalizeState(named, walked(symmetric, reduced.explored, state));
      assert.equal(orbitOf(real), orbitOf(reduced.explored.stateAt(state)));
    }
    classes += upTo(full).length;
    if (reduced.states < full.states || reduced.wholeTo > full.wholeTo) fewer += 1;
  });
  context.diagnostic(
    `${classes} classes; fewer states for each depth in ${fewer} of ${times(8)} questions`,
  );
  // Of a few random questions it may be that none has less to search.
  assert.ok(classes > 200 && (fewer > 0 || !isSlowSuite), "too little was reduced");
});

const seenMember = fc.record({
  up: fc.boolean(),
  role: fc.constantFrom("follower", "leader", "candidate"),
  term: fc.integer({ min: 1, max: 3 }),
  vote: fc.integer({ min: 0, max: 3 }),
  commit: fc.nat(3),
  log: fc.record({
    base: fc.constant({ term: 1, last: 0 }),
    runs: fc.constantFrom(
      [],
      [{ term: 1, last: 2 }],
      [{ term: 2, last: 2 }],
      [
        { term: 1, last: 1 },
        { term: 3, last: 3 },
      ],
    ),
  }),
  panic: fc.constantFrom(null, null, "a panic"),
});

const renamedSeen = (member: MemberObservation, to: readonly number[]): MemberObservation =>
  ({
    ...member,
    id: to[member.id - 1],
    vote: member.vote === 0 ? 0 : to[member.vote - 1],
  }) as MemberObservation;

/** Does it say the same of these states and steps, and of the same ones renamed? */
function saysTheSame(
  { checkState, checkTransition, relevant }: ClusterInvariant,
  [before, after]: readonly [readonly MemberObservation[], readonly MemberObservation[]],
  to: readonly number[],
): boolean {
  const shared = { campaigns: 1, stepDowns: 1 };
  const says = (of: readonly MemberObservation[], then: readonly MemberObservation[]): unknown => [
    checkState === null || checkState({ localStates: of, shared }) === null,
    relevant({ localStates: of, shared }),
    of
      .map(
        (member, processIndex) => checkTransition?.(member, then[processIndex] ?? member) == null,
      )
      .sort(),
  ];
  const placed = (members: readonly MemberObservation[]): readonly MemberObservation[] =>
    members.map((member) => renamedSeen(member, to)).sort((a, b) => a.id - b.id);
  return (
    JSON.stringify(says(before, after)) === JSON.stringify(says(placed(before), placed(after)))
  );
}

const seenSteps = fc
  .tuple(fc.tuple(seenMember, seenMember, seenMember), fc.tuple(seenMember, seenMember, seenMember))
  .map(([before, after]) => {
    const asMembers = (drawn: readonly object[]): readonly MemberObservation[] =>
      drawn.map((one, processIndex) => ({ ...one, id: processIndex + 1 }) as MemberObservation);
    return [asMembers(before), asMembers(after)] as const;
  });

/** It names a member, as a property for this reduction must not. */
const firstLeads: ClusterInvariant = {
  kind: "user",
  name: "The first member leads only in term 2",
  description: "",
  source: "",
  checkState: ({ localStates }) =>
    localStates[0]?.role === "leader" && localStates[0].term !== 2 ? "it leads" : null,
  checkTransition: null,
  relevant: () => true,
};

/** The symmetry of the searches for these properties. */
const symmetryFor = (
  properties: readonly ClusterInvariant[],
  searchConfig: SearchConfig = defaultSearchConfig,
): string =>
  planSearches({ properties, progress: [] }, searchConfig)
    .map(({ searchConfig: own }) => own.reductions.symmetry)
    .join();

test("every property for which symmetry is used says the same of renamed members", (context) => {
  const listed = [
    ...safetyProperties,
    findInvariant("ElectionRounds:0"),
    findInvariant("StepDowns:0"),
  ];
  const seed = Math.floor(Math.random() * 2 ** 31);
  context.diagnostic(`seed ${seed}`);
  const renamings = fc.constantFrom([2, 1, 3], [1, 3, 2], [2, 3, 1], [3, 1, 2]);
  for (const property of listed) {
    assert.ok(property !== null && symmetryFor([property]) === "true", "not listed");
    const holds = fc.property(seenSteps, renamings, (steps, to) =>
      saysTheSame(property, steps, to),
    );
    fc.assert(holds, { seed, numRuns: 150 });
  }
  const planted = fc.property(seenSteps, renamings, (steps, to) =>
    saysTheSame(firstLeads, steps, to),
  );
  assert.ok(
    fc.check(planted, { seed, numRuns: 150 }).failed,
    "a property that names a member is not caught",
  );
});

const bootstrap = (variant: string): ModelSetup =>
  resolveSetup(variant, {
    scenario: "bootstrap",
    electionTick: 2,
    budgets: { crashes: 0, restarts: 0 },
    searchConfig: { delay: "sync", maxCampaigns: 2 },
  });

const leadsFirst = (processIndex: number): ClusterInvariant => ({
  ...firstLeads,
  name: `Member ${processIndex + 1} never leads`,
  checkState: ({ localStates }) =>
    localStates[processIndex]?.role === "leader" ? "it leads" : null,
});

test("symmetry would hide what a property that names a member asks, so it is refused there", async () => {
  const properties = [0, 1, 2].map(leadsFirst);
  const [named, symmetric] = [
    createCluster(bootstrap("etcd-3.4")),
    symmetricOf(bootstrap("etcd-3.4")),
  ];
  const broken = async (cluster: ClusterTransitionSystem): Promise<readonly boolean[]> =>
    (await exploreWithTestDefaults(cluster, { properties })).violations.map(
      (violation) => violation !== null,
    );
  assert.deepEqual(await broken(named), [true, true, true]);
  assert.ok(
    (await broken(symmetric)).includes(false),
    "nothing is hidden, so this test shows nothing",
  );
  const own = adaptUserProperty(
    { name: "Mine", description: "Mine.", checkState: () => null },
    "mine.ts",
  );
  const rounds = findProgressProperty("ElectionRounds");
  assert.ok(rounds !== null);
  for (const asked of [
    { properties: [own], progress: [] },
    { properties: [], progress: [rounds] },
  ]) {
    const given = { symmetry: true } as const;
    assert.throws(
      () => rejectUnsoundReductions(asked, bootstrap("etcd-3.4"), given),
      /--symmetry: .* not known to be sound/,
    );
    assert.ok(
      planSearches(asked, defaultSearchConfig).every(
        ({ searchConfig }) => searchConfig.reductions.symmetry === false,
      ),
    );
  }
  assert.equal(symmetryFor([...safetyProperties, own]), "true,false");
  assert.equal(
    symmetryFor(safetyProperties, overrideSearchConfig(defaultSearchConfig, { symmetry: false })),
    "false",
  );
});

const run = createSilentContext(noSearchLimits);

for (const { name, caughtBy } of mutantVariants.filter(
  ({ scenario }) => scenario === "bootstrap",
)) {
  test(`${name} is caught at the same depth with symmetry, by steps that its members can take`, async () => {
    const property = findInvariant(caughtBy);
    assert.ok(property !== null, caughtBy);
    const asked = (symmetry: boolean) =>
      evaluateInvariants(
        withSearchOverrides(
          resolveSetup(name, { scenario: "bootstrap", searchConfig: { por: false } }),
          {
            symmetry,
          },
        ),
        [property],
        false,
        run,
      );
    const [full, reduced] = [await asked(false), await asked(true)];
    const trace = reduced.evaluated[0]?.trace;
    assert.ok(trace !== undefined && trace !== null, "not caught");
    assert.equal(trace.steps.length, full.evaluated[0]?.trace?.steps.length);
    const replayed = replayTraceSteps(trace, createStateMachine(full.cluster));
    assert.ok(replayed.ok, replayed.ok ? "" : replayed.error);
  });
}
