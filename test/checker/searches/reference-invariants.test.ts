/**
 * Compares each invariant with an independent implementation of the paper's definition on random
 * walks, and tests cluster behaviour that no property observes.
 */

import assert from "node:assert/strict";
import test from "node:test";

import fc from "fast-check";

import { overrideSearchConfig } from "../../../model/cluster/config.ts";
import { checkStepViolation } from "../../../checker/check/concretize.ts";
import { createCluster, resolveSetup } from "../../../checker/check/setup.ts";
import { computeSuccessors } from "../../../checker/explore/successors.ts";
import { isDisruptiveServer } from "../../../checker/properties/invariants.ts";
import { safetyProperties } from "../../../checker/properties/properties.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import type { Member } from "../../../model/cluster/member.ts";
import type { RaftLog } from "../../../model/raft/node.ts";
import { mutationNames } from "../../../model/raft/rules.ts";
import { arbitraryModelSetup } from "../../support/random-config.ts";
import { seededFastCheckOptions } from "../../support/seeded.ts";
import { isSlowSuite } from "../../support/suite.ts";

type State = ClusterTransitionSystem["initial"][number];

/** Does this state, or the step that led to it, break the property? */
type Broken = (before: State, after: State) => boolean;

/** null: no property of states and steps has this name. */
function brokenOf(property: string): Broken | null {
  const plain = Object.hasOwn(safety, property) ? safety[property] : undefined;
  if (plain !== undefined) return plain;
  const [family, most] = property.split(":");
  if (family === "ElectionRounds") return (_, { shared }) => shared.campaigns > Number(most);
  if (family === "StepDowns") return (_, { shared }) => shared.stepDowns > Number(most);
  return null;
}

/** The term of an entry; undefined where the log has none, or no longer knows. */
function entry({ base, runs }: RaftLog, at: number): number | undefined {
  if (at < base.last) return undefined;
  return [base, ...runs].find(({ last }) => at <= last)?.term;
}

/** Between these indexes nothing changes in either log: where a run of one ends, and the next one. */
const edges = (...logs: readonly RaftLog[]): readonly number[] => [
  ...new Set(
    logs.flatMap(({ base, runs }) => [base, ...runs]).flatMap(({ last }) => [last, last + 1]),
  ),
];

/** Is there an index, up to `to`, at which both logs know an entry, and not the same? */
const differ = (a: RaftLog, b: RaftLog, to: number): boolean =>
  edges(a, b).some((at) => {
    const [one, other] = [entry(a, at), entry(b, at)];
    return at <= to && one !== undefined && other !== undefined && one !== other;
  });

const lengthOf = ({ base, runs }: RaftLog): number => runs.at(-1)?.last ?? base.last;

/** Were entries up to `to` overwritten or cut off? */
const lost = (before: RaftLog, after: RaftLog, to: number): boolean =>
  differ(before, after, to) || lengthOf(after) < Math.min(to, lengthOf(before));

const leads = ({ up, node }: Member): boolean => up && node.role === "leader";

const somePair = (
  { localStates }: State,
  shows: (one: Member, other: Member) => boolean,
): boolean =>
  localStates.some((one) => localStates.some((other) => other !== one && shows(one, other)));

const someStep =
  (shows: (was: Member, is: Member) => boolean): Broken =>
  (before, after) =>
    before.localStates.some((was, processIndex) => {
      const is = after.localStates[processIndex];
      return is !== undefined && is !== was && shows(was, is);
    });

const safety: Readonly<Record<string, Broken>> = {
  ElectionSafety: (_, state) => {
    const terms = state.localStates.filter(leads).map(({ node }) => node.term);
    return new Set(terms).size < terms.length;
  },
  LeaderAppendOnly: someStep(
    (was, is) =>
      leads(was) &&
      leads(is) &&
      was.node.term === is.node.term &&
      lost(was.node.log, is.node.log, lengthOf(was.node.log)),
  ),
  LogMatching: (_, state) =>
    somePair(state, ({ node: { log: a } }, { node: { log: b } }) =>
      edges(a, b).some((at) => {
        const [one, other] = [entry(a, at), entry(b, at)];
        return one !== undefined && one === other && differ(a, b, at);
      }),
    ),
  LeaderCompleteness: (_, state) =>
    somePair(state, (leader, { node }) => {
      const { log, term } = leader.node;
      return leads(leader) && node.term <= term && lacks(log, node.log, node.commit);
    }),
  StateMachineSafety: (_, state) =>
    somePair(state, ({ node: a }, { node: b }) =>
      differ(a.log, b.log, Math.min(a.commit, b.commit)),
    ),
  VoteOncePerTerm: someStep(
    ({ node: was }, { node: is }) => was.term === is.term && was.vote !== 0 && was.vote !== is.vote,
  ),
  TermMonotonic: someStep((was, is) => is.node.term < was.node.term),
  CommitMonotonic: someStep((was, is) => is.node.commit < was.node.commit),
  CommittedEntriesSurvive: someStep((was, is) => lost(was.node.log, is.node.log, was.node.commit)),
  NoPanic: (_, { localStates }) => localStates.some(({ panic }) => panic !== null),
};

/** Does a log lack something, up to `to`, of what the other holds? */
const lacks = (log: RaftLog, other: RaftLog, to: number): boolean =>
  differ(log, other, to) || lengthOf(log) < Math.min(to, lengthOf(other));

/** Is `a` as good a log as `b` (Raft §5.4.1)? */
function isAsGood(a: RaftLog, b: RaftLog): boolean {
  const [endA, endB] = [a, b].map((log) => log.runs.at(-1) ?? log.base);
  if (endA === undefined || endB === undefined) return false;
  return endA.term === endB.term ? endA.last >= endB.last : endA.term > endB.term;
}

/**
 * Did a member disturb, that could not be elected by its log, where a majority that could be was up
 * and reachable?
 */
function isDisturbance({ localStates }: State, sender: number): boolean {
  const majority = Math.floor(localStates.length / 2) + 1;
  const electable = localStates.filter(
    ({ node }) =>
      localStates.filter((voter) => isAsGood(node.log, voter.node.log)).length >= majority,
  );
  const inContact = electable.filter(({ up, isolated }) => up && !isolated);
  const isElectable = electable.some(({ node }) => node.id === sender);
  return sender > 0 && !isElectable && inContact.length >= majority;
}

test("both implementations of each invariant agree", (context) => {
  const judge = (system: ClusterTransitionSystem, before: State, after: State): void => {
    for (const property of safetyProperties) {
      const isBroken = checkStepViolation(system, property, before, after) !== null;
      assert.equal(brokenOf(property.name)?.(before, after), isBroken, property.name);
    }
    for (const { node } of after.localStates) {
      assert.equal(
        isDisturbance(after, node.id),
        isDisruptiveServer(after.localStates, node.id),
        "Disruptions",
      );
    }
  };
  const choices = fc.array(fc.nat(), { minLength: 40, maxLength: 120, size: "max" });
  fc.assert(
    fc.property(
      arbitraryModelSetup,
      fc.constantFrom(...mutationNames),
      choices,
      (question, bug, some) => {
        const { variant, searchConfig, scenario } = question;
        const budgets = { ...scenario.budgets, crashes: 2, restarts: 2, proposals: 2 };
        const system = createCluster({
          variant: { ...variant, rules: { ...variant.rules, bug } },
          scenario: { ...scenario, budgets },
          searchConfig: overrideSearchConfig(searchConfig, { maxCampaigns: null }),
        });
        let state: State | undefined = system.initial[0];
        for (const choice of some) {
          if (state === undefined) return;
          const steps: readonly { readonly after: State }[] = computeSuccessors(
            system,
            state,
          ).steps;
          const after = steps[choice % Math.max(1, steps.length)]?.after;
          if (after !== undefined) judge(system, state, after);
          state = after;
        }
      },
    ),
    seededFastCheckOptions(context, isSlowSuite ? 3000 : 25),
  );
});

/** Where steps of these kinds lead to, one after the other, each the first of its kind. */
function after(system: ClusterTransitionSystem, ...kinds: readonly string[]): State {
  return kinds.reduce<State>((state, kind) => {
    const step = computeSuccessors(system, state).steps.find(
      ({ transition }) =>
        (transition as { readonly action: { readonly kind: string } }).action.kind === kind,
    );
    assert.ok(step !== undefined, `no ${kind} is possible`);
    return step.after;
  }, system.initial[0]);
}

const faults = {
  budgets: { crashes: 1, restarts: 1, proposals: 3 },
  scenario: "leader-crash",
} as const;

test("a crash drops the messages in flight to the member", () => {
  const system = createCluster(resolveSetup("etcd-3.4", { ...faults, searchConfig: {} }));
  const crashed = after(system, "propose", "crash").localStates.find(({ up }) => !up);
  assert.deepEqual(crashed?.inbox, []);
});

test("a server of etcd 3.4 that restarts is given electionTick - 2 ticks once peers connect", () => {
  const system = createCluster(
    resolveSetup("etcd-3.4", { ...faults, electionTick: 10, searchConfig: {} }),
  );
  const owed = after(system, "crash", "restart").localStates.map(
    ({ pendingAdvanceTicks }) => pendingAdvanceTicks,
  );
  assert.equal(Math.max(...owed), 8);
});

test("a channel holds no more messages than its capacity", () => {
  const searchConfig = { capacity: 2, delay: "async", skew: "async" } as const;
  const system = createCluster(resolveSetup("etcd-3.4", { ...faults, searchConfig }));
  const refusedAfter = (...proposals: readonly string[]): readonly string[] =>
    computeSuccessors(system, after(system, ...proposals)).refused;
  assert.deepEqual(refusedAfter("propose"), []);
  assert.deepEqual(refusedAfter("propose", "propose"), ["capacity"]);
});
