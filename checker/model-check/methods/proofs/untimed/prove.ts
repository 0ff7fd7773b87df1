/**
 * The proof without tick counters. The exact search counts every tick of every member, which takes
 * millions of states for five members. This proof explores the *untimed model* (model.ts) instead,
 * whose size does not depend on the election timeout.
 *
 * The untimed model has all executions of the real model, and more. So what holds in it holds in
 * the real model, but nothing that it finds is a counterexample. For example, if none of its paths
 * has more than 6 campaigns, no real execution has, although the real worst case may be only 4.
 *
 * This file decides which of two state-space reductions to use, explores the model, and reads off the results.
 * - *Normalization* merges states that differ only in how terms and indexes are numbered (renumber.ts).
 * - *Symmetry* merges states that differ only in the IDs of the members (symmetry.ts).
 */

import {
  StepRuleMonitor,
  type MonitoredStep,
} from "#checker/core/exhaustive/invariants/step-rules.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import { assertCovered, ProofFailure } from "#checker/core/findings/method.ts";
import { countMostEdges } from "#checker/core/graph/worst-case.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { VariantModuleContractError } from "#checker/core/variant-steps/step-call.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import { lastIndex } from "#model/raft/log.ts";
import type { NodeState } from "#model/raft/node.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { proveWriteCommits } from "./client-write.ts";
import { findFairRecurrence } from "./fairness.ts";
import { exploreUntimedModel } from "./graph.ts";
import { UntimedMonitor } from "./invariant-monitor.ts";
import { untimedFeatures, UntimedModel } from "./model.ts";
import { adaptModule } from "./module.ts";
import { avoidTermZero, createRenumberer } from "./renumber.ts";
import { toModelMembers, type UntimedState } from "./state.ts";
import { SymmetryBroken } from "./step-assumptions.ts";
import { UntimedSteps } from "./steps.ts";
import { mayOmitForwarding } from "./writes.ts";

/** The proof gives up once a log has grown by this many entries, as it does if every tick appends one. */
const maxNewEntries = 100;

export interface UntimedProof {
  readonly states: number;
  /** The invariants that hold in every execution, and not vacuously: some state exercises each. */
  readonly invariants: readonly ClusterInvariant[];
  /** Whether no single state or step violates any of the invariants. */
  readonly isUnviolated: boolean;
  /**
   * Upper bounds on the number of campaigns and of step-downs in one execution, by edge label.
   * Infinity means no bound.
   */
  readonly bounds: ReadonlyMap<number, number>;
  /**
   * If every fair execution has finitely many elections, the states with an empty network that a
   * fair execution may visit infinitely often. Otherwise null.
   */
  readonly recurrentStates: readonly (readonly Member[])[] | null;
  /** Whether a write was requested, and commits on all connected members in every settled state. */
  readonly commitsWrite: boolean;
}

export interface UntimedGoals {
  /** Safety invariants, which compare at most two members at a time. */
  readonly invariants: readonly ClusterInvariant[];
  /** Whether to submit one more write once the cluster has settled (client-write.ts). */
  readonly hasWrite: boolean;
}

/** The parts of one attempt at the proof. `steps` reports every step to both monitors. */
interface Attempt {
  readonly setup: ModelSetup;
  readonly cluster: ClusterTransitionSystem;
  readonly normalizes: boolean;
  readonly steps: UntimedSteps;
  readonly invariantMonitor: UntimedMonitor;
  readonly stepRuleMonitor: StepRuleMonitor;
}

/**
 * Runs the proof. If a step turns out to depend on member IDs, it starts again without symmetry.
 *
 * @param isSymmetric - Whether to try symmetry. It is off if a module declares its own quorums,
 *   because the goals read those, and they may tell members apart even where no step does.
 * @throws ProofFailure if it does not cover the model, an assumption about the rules fails, or
 *   terms or logs keep growing.
 * @throws LimitReachedError if a limit was reached.
 */
export async function proveWithoutTickCounters(
  requested: ModelSetup,
  goals: UntimedGoals,
  limits: Limits,
  isSymmetric = findDeclaredQuorum(requested.variant.rules) === undefined,
): Promise<UntimedProof> {
  const setup = avoidTermZero(requested);
  assertCovered(setup, untimedFeatures);
  if (setup.scenario.members < 2) throw new ProofFailure("it needs two or more members");

  const attempt = prepareAttempt(setup, goals, isSymmetric, limits);
  try {
    return await runAttempt(attempt, goals, limits);
  } catch (error) {
    if (error instanceof SymmetryBroken)
      return await proveWithoutTickCounters(setup, goals, limits, false);
    if (error instanceof VariantModuleContractError)
      throw new ProofFailure("the module breaks its contract in a state that may be unreachable");
    throw error;
  }
}

/**
 * Limits the calls of a module's step function. It is called for many renamings and timeouts of each
 * step, so a limit on states alone would not bound the time. Five members need millions of calls. With
 * more members, one step can take thousands, and the proof would take hours.
 */
const computeMaxModuleSteps = ({ scenario }: ModelSetup, { options }: Limits): number =>
  (scenario.members <= 5 ? 10 : 1) * Math.max(options.maxStates, 200_000);

function prepareAttempt(
  setup: ModelSetup,
  goals: UntimedGoals,
  isSymmetric: boolean,
  limits: Limits,
): Attempt {
  const { variant, scenario } = setup;
  const cluster = createReducedCluster(setup);
  const initialNodes = cluster.initial[0].localStates.map(({ node }) => node);
  const normalizes = shouldNormalize(cluster, initialNodes);

  const invariantMonitor = new UntimedMonitor(goals.invariants, initialNodes.length);
  const stepRuleMonitor = new StepRuleMonitor(scenario, initialNodes);
  const assertBoundedGrowth = createGrowthGuard(setup, initialNodes, normalizes);
  const onStep = (step: MonitoredStep, wasUp: boolean): void => {
    assertBoundedGrowth(step.after);
    invariantMonitor.checkStep(step.before, step.after, wasUp);
    stepRuleMonitor.check(step);
  };

  const protocol =
    variant.rules.module === undefined
      ? undefined
      : adaptModule(
          variant,
          normalizes ? scenario.term : null,
          isSymmetric,
          computeMaxModuleSteps(setup, limits),
        );
  const steps = new UntimedSteps(cluster.memberRules, onStep, protocol, isSymmetric);
  return { setup, cluster, normalizes, steps, invariantMonitor, stepRuleMonitor };
}

/** Explores the untimed model, and reads the results off its graph and the monitors. */
async function runAttempt(
  attempt: Attempt,
  goals: UntimedGoals,
  limits: Limits,
): Promise<UntimedProof> {
  const graph = await explore(attempt, limits);
  const invariants = listProvedInvariants(attempt);

  // Every fair execution ends among the recurrent states. If they have no election, it settles.
  const recurrence = findFairRecurrence(graph);
  const settles = (recurrence.edgeLabels & edgeLabelFlags.election) === 0;
  const writeStateCount =
    goals.hasWrite && settles ? await proveWrite(attempt, recurrence.states, limits) : null;

  const countedLabels = [edgeLabelFlags.campaign, edgeLabelFlags.stepDown];
  return {
    states: graph.states + (writeStateCount ?? 0),
    commitsWrite: writeStateCount !== null,
    invariants,
    isUnviolated: attempt.invariantMonitor.countUnviolated() === goals.invariants.length,
    bounds: new Map(countedLabels.map((label) => [label, countMostEdges(graph, label)])),
    recurrentStates: settles ? recurrence.states.map(toModelMembers) : null,
  };
}

async function explore(attempt: Attempt, limits: Limits) {
  const { setup, cluster, steps, normalizes, invariantMonitor } = attempt;
  const renumber = normalizes ? createRenumberer(setup, steps) : null;
  const omitsForwarding = mayOmitForwarding(setup, cluster);
  const model = new UntimedModel(setup, cluster, steps, renumber, omitsForwarding);

  const onState = (state: UntimedState) => invariantMonitor.checkState(state);
  const graph = await exploreUntimedModel(model, [model.initial], onState, limits);
  return { ...graph, throwIfAborted: () => limits.throwIfReached() };
}

/**
 * Some invariants concern the past, such as that no term ever had two leaders. An untimed state has
 * no history, so those count only if every step also kept the rules that imply them (step-rules.ts).
 */
const listProvedInvariants = ({ invariantMonitor, stepRuleMonitor }: Attempt): ClusterInvariant[] =>
  invariantMonitor.listVerified().filter((each) => stepRuleMonitor.explainDoubt(each) === null);

/** Returns the number of states that it took to show that a write commits, or null if that failed. */
function proveWrite(
  { setup, cluster, steps }: Attempt,
  settled: readonly UntimedState[],
  limits: Limits,
): Promise<number | null> {
  // This model keeps the forwarding, because a write to a follower must commit too.
  const unnormalized = new UntimedModel(setup, cluster, steps);
  return proveWriteCommits(unnormalized, settled, limits, findDeclaredQuorum(setup.variant.rules));
}

/** Tests whether to normalize terms and indexes (renumber.ts). */
function shouldNormalize(
  cluster: ClusterTransitionSystem,
  initialNodes: readonly NodeState[],
): boolean {
  // Term 0 is never renumbered.
  if (initialNodes.some(({ term }) => term === 0)) return false;

  // Normalization requires a user's module to pass an audit, or the proof fails. PreVote keeps terms
  // bounded anyway, so we spare a module with PreVote that risk.
  const isModuleWithPreVote = cluster.memberRules.every(({ preVote, module }) => preVote && module);
  return !isModuleWithPreVote;
}

/** Returns a check that gives up on the proof once a node suggests that the model is infinite. */
function createGrowthGuard(
  setup: ModelSetup,
  initialNodes: readonly NodeState[],
  normalizes: boolean,
): (node: NodeState) => void {
  // Normalization keeps the numbers small, so growth shows only as more distinct terms in a log.
  const countTerms = ({ term, log }: NodeState): number => (normalizes ? log.runs.length : term);
  const maxTerms = Math.max(...initialNodes.map(countTerms)) + estimateElections(setup);
  const maxIndex = Math.max(...initialNodes.map(({ log }) => lastIndex(log))) + maxNewEntries;

  return (node) => {
    if (countTerms(node) > maxTerms)
      throw new ProofFailure("it cannot rule out that terms grow forever");
    if (!normalizes && lastIndex(node.log) > maxIndex)
      throw new ProofFailure("it cannot rule out that logs grow forever");
  };
}

/**
 * Returns the growth of terms, or of the distinct terms in a normalized log, beyond which the model
 * is probably infinite. With PreVote, a fault causes at most two more election rounds.
 */
function estimateElections({ scenario, searchConfig }: ModelSetup): number {
  const { crashes, restarts, partitions, heals } = scenario.budgets;
  return 4 + 2 * (searchConfig.network.loss + crashes + restarts + partitions + heals);
}
