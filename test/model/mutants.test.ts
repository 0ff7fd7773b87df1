/** Each mutant violates its property, and its base variant does not. */

import assert from "node:assert/strict";
import test from "node:test";

import { noSearchLimits } from "../../checker/explore/explore.ts";
import { canonicalizeState, globalStateKey } from "../../checker/explore/successors.ts";
import { computeReducedSuccessors } from "../checker/searches/naive-search.ts";
import type { InvariantProperty } from "../../checker/explore/system.ts";
import { findInvariant, safetyProperties } from "../../checker/properties/properties.ts";
import { createCluster, resolveSetup } from "../../checker/check/setup.ts";
import type { ModelSetup } from "../../checker/check/setup.ts";
import { mutationNames } from "../../model/raft/rules.ts";
import type { ClusterTransitionSystem } from "../../model/cluster/system.ts";
import { mutantVariants, etcdVariants } from "../../model/cluster/variants.ts";
import { scenarioNames } from "../../model/cluster/scenarios.ts";
import type { EnvironmentObservation } from "../../model/cluster/environment.ts";
import type { MemberObservation } from "../../model/cluster/member.ts";
import { exploreWithTestDefaults } from "../checker/searches/search-helpers.ts";
import { isSlowSuite, slowTest } from "../support/suite.ts";

type ClusterProperty = InvariantProperty<MemberObservation, EnvironmentObservation>;
type State = ClusterTransitionSystem["initial"][number];

function named(name: string): ClusterProperty {
  const property = findInvariant(name);
  assert.ok(property !== null, `no property ${name}`);
  return property;
}

/** A bound on depositions needs them counted, up to one beyond it; nothing else differs by this. */
const questionAbout = ({ name, scenario }: (typeof mutantVariants)[number]): ModelSetup =>
  resolveSetup(name, { scenario, searchConfig: { countedStepDowns: 1 } });

const withoutBug = (question: ModelSetup): ModelSetup => ({
  ...question,
  variant: { ...question.variant, rules: { ...question.variant.rules, bug: null } },
});

const upTo = (maxStates: number) => ({ ...noSearchLimits, maxStates });

/** The steps of the plain search from one state to another. */
const stepsBetween = (system: ClusterTransitionSystem, from: State, to: State) =>
  computeReducedSuccessors(system, from).steps.filter(
    ({ after }) =>
      globalStateKey(system, canonicalizeState(system, after)) === globalStateKey(system, to),
  );

/** Checks a counterexample by the plain search: all are steps, and the last breaks the property. */
function assertBreaks(
  system: ClusterTransitionSystem,
  property: ClusterProperty,
  path: readonly State[],
): void {
  const seenBy = ({ localStates }: State): readonly MemberObservation[] =>
    localStates.map((localState, processIndex) => system.observe(processIndex, localState));
  path.slice(1).forEach((to, i) => {
    assert.ok(stepsBetween(system, path[i] ?? to, to).length > 0, `no step to state ${i + 1}`);
  });
  const [from, to] = path.slice(-2);
  assert.ok(from !== undefined && to !== undefined);
  const broken = property.checkState?.({
    localStates: seenBy(to),
    shared: system.observeShared(to.shared),
  });
  const reasons = stepsBetween(system, from, to).flatMap(({ after }) =>
    seenBy(from).map((before, processIndex) =>
      property.checkTransition?.(before, seenBy(after)[processIndex] ?? before),
    ),
  );
  assert.ok([broken, ...reasons].some((reason) => typeof reason === "string"));
}

for (const mutant of mutantVariants) {
  const declareTest = mutant.rules.bug === "commitsOlderTermByCounting" ? slowTest : test;
  declareTest(
    `${mutant.name} is caught by ${mutant.caughtBy}, its variant is not`,
    async (context) => {
      const question = questionAbout(mutant);
      const property = named(mutant.caughtBy);
      const system = createCluster(question);
      const limits = upTo(1_000_000);
      const explored = await exploreWithTestDefaults(system, {
        properties: [property],
        limits,
        exploresAll: false,
      });
      const violation = explored.violations[0] ?? null;
      assert.ok(violation !== null, "not caught");
      assert.ok(violation.depth > 0, "the initial state is broken already");
      const path = violation.path();
      assert.equal(path.length, violation.depth + 1);
      assertBreaks(system, property, path);
      context.diagnostic(`${violation.depth} steps, ${explored.states} states`);

      const sound = await exploreWithTestDefaults(createCluster(withoutBug(question)), {
        properties: [property],
        limits: upTo(
          isSlowSuite
            ? Math.max(20_000, 2 * explored.states)
            : 3_000 + Math.ceil(1.2 * explored.states),
        ),
      });
      assert.deepEqual(sound.violations, [null]);
      assert.ok(sound.frontier === 0 || sound.depth > violation.depth, "not searched as deep");
    },
  );
}

test("every mutation has a mutant, and every property of Raft's safety catches one", () => {
  assert.deepEqual(
    mutantVariants.map(({ rules }) => rules.bug),
    [...mutationNames],
  );
  const caught = new Set(mutantVariants.map(({ caughtBy }) => caughtBy));
  const uncaught = safetyProperties.filter(({ name }) => !caught.has(name)).map(({ name }) => name);
  assert.deepEqual(uncaught, ["NoPanic"]);
});

/** Single fixes and options differ little from their version. */
const asked = isSlowSuite
  ? etcdVariants
  : etcdVariants.filter(({ name }) =>
      ["etcd-3.1.4", "etcd-3.4+prevote", "etcd-3.6"].includes(name),
    );

for (const variant of asked) {
  test(`${variant.name} satisfies every invariant, none vacuously`, async () => {
    const idle = new Set(safetyProperties.map(({ name }) => name));
    for (const scenario of scenarioNames) {
      const system = createCluster(
        resolveSetup(variant.name, { scenario, budgets: {}, searchConfig: {} }),
      );
      const limits = upTo(isSlowSuite ? 8_000 : 1_500);
      const explored = await exploreWithTestDefaults(system, {
        properties: safetyProperties,
        limits,
      });
      safetyProperties.forEach(({ name }, i) => {
        assert.equal(explored.violations[i], null, `${scenario}: ${name}`);
        if ((explored.relevant[i] ?? 0) > 0) idle.delete(name);
      });
    }
    assert.deepEqual([...idle], []);
  });
}
