/**
 * Runs the term-by-term search (see `term-search.ts`) within the resource limits. That search
 * over-approximates, so a violation that it finds is only suspected until a concrete trace confirms
 * it.
 */

import { getScenarioClusterSettings } from "../../model/cluster/scenarios.ts";
import type { NodeInput, RaftStepResult } from "../../model/raft/inputs.ts";
import type { NodeState } from "../../model/raft/node.ts";
import type { RaftRules } from "../../model/raft/rules.ts";
import type { Trace } from "../../traces/format/documents.ts";
import type { SearchContext } from "../explore/search-context.ts";
import { createTransitionSystemForSetup } from "../variants/transition-system.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import type { SearchStopReason } from "../explore/explore.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";
import { termByTermInvariants } from "../properties/properties.ts";
import type { TermByTermAssumptionName } from "./assumptions.ts";
import { CounterexampleConcretizer, planCounterexampleGoalPerTerm } from "./counterexample.ts";
import { SearchLimitMonitor } from "./limit-monitor.ts";
import { MemberReachableStatesCache } from "./local-closure.ts";
import { replayScheduleInExactModel } from "./schedule-trace.ts";
import type { ProtocolUnderTest } from "./term-model.ts";
import { TermByTermSearch } from "./term-search.ts";
import type { ClusterStateAtTermStart } from "./term-search.ts";

export interface AsyncSafetyRequest {
  /**
   * The setup from which counterexamples start: a cluster with empty logs, on an asynchronous
   * network that reorders messages.
   */
  readonly setup: ModelSetup;
  /**
   * The invariants for which to construct counterexamples. The search checks all safety invariants
   * regardless.
   */
  readonly properties: readonly ClusterInvariant[];
  readonly maxEntries: number;
  readonly step: (node: NodeState, input: NodeInput, rules: RaftRules) => RaftStepResult;
}

export interface AsyncSafetyOutcome {
  readonly counterexamples: ReadonlyMap<ClusterInvariant, Trace>;
  /** The invariants that are violated in the abstraction, with or without a counterexample. */
  readonly suspected: readonly ClusterInvariant[];
  /**
   * The invariants that no abstract state exercises, for example because no leader is ever elected.
   */
  readonly vacuous: readonly ClusterInvariant[];
  readonly brokenAssumption: TermByTermAssumptionName | null;
  readonly stopReason: SearchStopReason | null;
  /** The depth of the search, measured in Raft terms rather than steps. */
  readonly depth: number;
  readonly states: number;
  readonly transitions: number;
  readonly frontier: number;
}

/**
 * Limits on the number of suspected violations examined per invariant, and on the number of
 * concrete states searched per term. The `further` limits apply once a counterexample has been
 * found.
 */
const confirmationLimits = {
  first: { maxAttempts: 8, maxStates: 5000 },
  further: { maxAttempts: 2, maxStates: 500 },
};

/**
 * The number of additional states that the search examines after it finds the first counterexample,
 * in order to find violations of other invariants.
 */
const statesAfterViolation = 300;

/**
 * Checks the safety invariants on every asynchronous execution with at most `maxEntries` entries
 * per log.
 */
export async function checkAsyncSafety(
  request: AsyncSafetyRequest,
  run: SearchContext,
  isSingleLeader = true,
): Promise<AsyncSafetyOutcome> {
  const { setup, properties, maxEntries } = request;
  const local = new MemberReachableStatesCache(
    createProtocol(request, setup),
    maxEntries,
    isSingleLeader,
  );
  const search = new TermByTermSearch(local);
  const counterexamples = new Map<ClusterInvariant, Trace>();
  const attempts = new Map<ClusterInvariant, Set<ClusterStateAtTermStart>>();
  const monitor = new SearchLimitMonitor(run, `${setup.variant.name}, any network`);
  let lastState = Infinity;
  let stopReason: SearchStopReason | null = null;

  const examine = (property: ClusterInvariant, boundary: ClusterStateAtTermStart): void => {
    const tried = attempts.get(property) ?? new Set();
    attempts.set(property, tried);
    if (!properties.includes(property) || counterexamples.has(property)) return;
    const { maxAttempts, maxStates } =
      counterexamples.size === 0 ? confirmationLimits.first : confirmationLimits.further;
    if (tried.has(boundary) || tried.size >= maxAttempts) return;
    tried.add(boundary);
    const trace = findTrace(request, local, boundary, property, maxStates);
    if (trace === null) return;
    counterexamples.set(property, trace);
    lastState = Math.min(lastState, search.states + statesAfterViolation);
  };

  for (const { boundary, state } of search.run()) {
    if (local.brokenAssumption === "finiteState") break;
    if (isSingleLeader && local.needsAllLeaders) {
      if (counterexamples.size > 0) break;
      return await checkAsyncSafety(request, run, false);
    }
    for (const [i, property] of termByTermInvariants.entries()) {
      if ((state.suspected & (1 << i)) !== 0) examine(property, boundary);
    }
    if (counterexamples.size === properties.length || search.states >= lastState) break;
    stopReason = await monitor.poll(search.states);
    if (stopReason !== null) break;
  }
  run.progress.done();

  const { brokenAssumption, transitions } = local;
  const { states, depth, frontier } = search;
  const suspected = [...attempts.keys()];
  return {
    counterexamples,
    suspected,
    vacuous: termByTermInvariants.filter((_, i) => (local.exercised & (1 << i)) === 0),
    brokenAssumption,
    stopReason,
    states,
    transitions,
    depth,
    frontier,
  };
}

function createProtocol(
  { step }: AsyncSafetyRequest,
  { variant, scenario }: ModelSetup,
): ProtocolUnderTest {
  const rules = { ...variant.rules, ...getScenarioClusterSettings(scenario) };
  return {
    rules,
    isBuiltIn: rules.module === undefined,
    step: (node, input) => step(node, input, rules),
  };
}

/**
 * Searches for a concrete execution that confirms a suspected violation. It first allows any number
 * of entries per MsgApp. If that fails, it retries with one entry per MsgApp, because the scenario
 * in Figure 8 of the Raft paper requires that limit.
 */
function findTrace(
  request: AsyncSafetyRequest,
  local: MemberReachableStatesCache,
  boundary: ClusterStateAtTermStart,
  property: ClusterInvariant,
  maxStates: number,
): Trace | null {
  const goals = planCounterexampleGoalPerTerm(local, boundary, property);
  for (const oneEntryPerAppend of [false, true]) {
    const setup = { ...request.setup, scenario: { ...request.setup.scenario, oneEntryPerAppend } };
    const nodes = createTransitionSystemForSetup(setup).initial[0].localStates.map(
      ({ node }) => node,
    );
    const schedule = new CounterexampleConcretizer(
      local,
      createProtocol(request, setup),
      property,
      nodes,
      maxStates,
    ).findSchedule(goals);
    const trace = schedule === null ? null : replayScheduleInExactModel(setup, schedule, property);
    if (trace !== null) return trace;
  }
  return null;
}
