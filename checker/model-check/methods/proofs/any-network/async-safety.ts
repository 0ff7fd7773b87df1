/**
 * Runs the proof of safety on any network: the term-by-term search, and the tests of its assumptions.
 * term-search.ts has the soundness argument.
 *
 * The search runs each step with one choice of member IDs, timers and module state. That is not enough
 * for a module in which, for example, member 3 votes differently. When a test finds such a step, the
 * abstraction is *refined* to run that kind of step with every choice (abstract-protocol.ts). A search
 * from before a refinement may have missed steps, so the proof is a loop:
 * 1. Test the steps of random executions. This finds most refinements before any search is wasted.
 * 2. Search the abstraction.
 * 3. Test generated variations of the steps that the search has taken.
 * 4. If 2 or 3 has refined the abstraction, go back to 2.
 *
 * The abstraction has more executions than the real protocol. So a violation in it is only *suspected*,
 * and it is left to the random search to find a real one.
 */

import type { Limits, StopReason } from "#checker/core/explore/limits.ts";
import { ProofFailure, type ModuleCodeStatus } from "#checker/core/findings/method.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { Random } from "#checker/core/random.ts";
import { generateExecutions } from "#checker/model-check/methods/sampling/nemesis/moves.ts";
import {
  listNotableTerms,
  type SamplingOptions,
} from "#checker/model-check/methods/sampling/starts.ts";
import { runWithoutCoverage } from "#checker/model-check/modules/coverage/coverage.ts";
import { resolveSetupRules } from "#model/cluster/setup.ts";
import type { ConcreteTimeoutStepFunction } from "#model/raft/inputs.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { AbstractMembers } from "./abstract-members.ts";
import { AbstractProtocol } from "./abstract-protocol.ts";
import type { BrokenAssumption } from "./assumptions.ts";
import { Cuts } from "./cuts.ts";
import { listInvariants, selectInvariantsAsBitmask } from "./invariant-checks.ts";
import type { ScenarioStart } from "./scenario-start.ts";
import { SimulationAudit } from "./simulation-audit.ts";
import { TermByTermSearch } from "./term-search.ts";

export interface AsyncSafetyRequest extends SamplingOptions {
  /** The invariants whose violation ends the search early. All safety invariants are checked regardless. */
  readonly properties: readonly ClusterInvariant[];
  /** How many entries a log may have beyond the longest initial one. */
  readonly maxEntries: number;
  /** The initial state of `setup`, prepared with the same `maxEntries`. By default, all logs are empty. */
  readonly start?: ScenarioStart;
  readonly step: ConcreteTimeoutStepFunction;
  readonly moduleCode?: ModuleCodeStatus | undefined;
}

/** The result of one search of the abstraction. */
interface SearchOutcome {
  /** The invariants that are violated in the abstraction. */
  readonly suspected: readonly ClusterInvariant[];
  readonly stopReason: StopReason | null;
  readonly states: number;
  readonly frontier: number;
}

export interface AsyncSafetyOutcome extends SearchOutcome {
  /**
   * True if the violation was seen in a random execution, and not in the abstraction. It is still
   * unconfirmed, because that execution may have more faults than the scenario allows.
   */
  readonly isSeenInExecution?: true;
  /** The invariants that no abstract state exercises, for example because no leader is ever elected. */
  readonly vacuous: readonly ClusterInvariant[];
  /** The invariants that no random execution exercises. They may be vacuous too. */
  readonly unexercised: readonly ClusterInvariant[];
  readonly brokenAssumption: BrokenAssumption | null;
  /** The kinds of step that a module was seen to change only for logs beyond `maxEntries`. */
  readonly unsearchedChanges: readonly string[];
  /** Whether a module's custom state takes too many values to try them all. */
  readonly hasTooManyOwnValues: boolean;
}

/** The number of steps that are tested at an effort of 1, for each entry that a log may have. */
const auditSize = { realSteps: 7500, generatedSteps: 15_000 };

/**
 * The fraction of those steps that we test for the built-in rules. They need fewer, because their code
 * is known to meet the assumption, and the project's own tests run the full number.
 */
const builtInAuditShare = 0.2;

/**
 * The fraction of the generated steps that we test if the search has not run all of a module's code.
 * The proof will then be rejected, unless one of these steps leads to a refinement and another search,
 * so more would be wasted.
 */
const partialAuditShare = 0.1;

/**
 * Elections may rarely succeed, so we run this many times as many random steps while an invariant is
 * still unexercised.
 */
const unexercisedAuditShare = 3;

/** The search goes on for this many states after a violation, to find those of other invariants. */
const statesAfterViolation = 300;

/**
 * Checks the safety invariants on every asynchronous execution with at most `maxEntries` new entries
 * per log. Restarts and other faults are unlimited, even if the scenario's budget for them is 0.
 *
 * @throws VariantModuleContractError if a module breaks its contract in a real execution.
 * @throws ProofFailure if it keeps a term or an index in `own`.
 */
export async function checkAsyncSafety(
  request: AsyncSafetyRequest,
  limits: Limits,
): Promise<AsyncSafetyOutcome> {
  const { setup, step, seed } = request;
  const protocol = new AbstractProtocol(resolveSetupRules(setup), step);
  const cuts = request.start?.cuts ?? new Cuts(request.maxEntries);
  const audit = new SimulationAudit(protocol, cuts, listNotableTerms(setup), new Random(seed));

  const violated = await auditRandomExecutions(request, audit, limits);
  if (violated !== null)
    return { ...withoutSearch, suspected: [violated], isSeenInExecution: true };

  // The search combines any value of `own` with any log, so a term or an index there would cause
  // spurious violations.
  const field = runWithoutCoverage(() => audit.findNumberedOwnField());
  if (field !== undefined)
    throw new ProofFailure(`it does not cover the term or index in own.${field}`, "inapplicable");

  // This loop ends, because too many refinements count as a broken assumption.
  for (;;) {
    const refinementsBefore = protocol.refinements;
    const outcome = await searchAndAudit(request, audit, limits);
    const isOutdated = protocol.refinements > refinementsBefore;
    if (hasFailed(outcome) || !isOutdated) return outcome;
  }
}

const withoutSearch = {
  stopReason: null,
  states: 0,
  frontier: 1,
  vacuous: [],
  unexercised: [],
  brokenAssumption: null,
  unsearchedChanges: [],
  hasTooManyOwnValues: false,
};

const hasFailed = ({ stopReason, suspected, brokenAssumption }: AsyncSafetyOutcome): boolean =>
  stopReason !== null || suspected.length > 0 || brokenAssumption !== null;

const getAuditShare = ({ step }: AsyncSafetyRequest): number =>
  step === stepNodeUnfrozen ? builtInAuditShare : 1;

/**
 * Takes step 1: tests the steps of random executions.
 *
 * In a scenario, these executions also test the invariants. Many of them exceed the proof's bound on
 * logs, and a violation there must be reported. From empty logs that is unnecessary, because a separate
 * random search runs too.
 *
 * @returns The first invariant that an execution has violated, or null.
 */
async function auditRandomExecutions(
  request: AsyncSafetyRequest,
  audit: SimulationAudit,
  limits: Limits,
): Promise<ClusterInvariant | null> {
  const stepBudget = auditSize.realSteps * (request.maxEntries * request.effort);
  const invariants = request.start === undefined ? [] : request.properties;
  for (const { states } of generateExecutions(request, audit.testRealStep, invariants)) {
    const { nodes, violated } = states.at(-1)!;
    if (violated !== null) return violated;
    audit.noteExercised(nodes);
    const share = audit.unexercised.length > 0 ? unexercisedAuditShare : getAuditShare(request);
    if (audit.steps >= stepBudget * share || audit.brokenAssumption !== null) break;
    if ((await limits.poll()) !== null) break;
  }
  return null;
}

/** Takes steps 2 and 3 of the loop at the top of this file, once. */
async function searchAndAudit(
  request: AsyncSafetyRequest,
  audit: SimulationAudit,
  limits: Limits,
): Promise<AsyncSafetyOutcome> {
  const { protocol, cuts } = audit;
  const members = new AbstractMembers(protocol, cuts, request.start);
  const search = await searchAbstraction(request, members, limits);

  let { stopReason } = search;
  if (stopReason === null && search.suspected.length === 0)
    stopReason = await auditGeneratedSteps(request, audit, members, limits);

  return {
    ...search,
    stopReason,
    vacuous: listInvariants(~members.pairChecker.exercised),
    unexercised: audit.unexercised,
    brokenAssumption: findBrokenAssumption(audit, members),
    unsearchedChanges: audit.boundCoverage?.listUnsearchedChanges() ?? [],
    hasTooManyOwnValues: protocol.hasTooManyOwnValues,
  };
}

async function searchAbstraction(
  { properties }: AsyncSafetyRequest,
  members: AbstractMembers,
  limits: Limits,
): Promise<SearchOutcome> {
  const search = new TermByTermSearch(members);
  const asked = selectInvariantsAsBitmask((invariant) => properties.includes(invariant));
  let violated = 0;
  let maxStates = Infinity;
  let stopReason: StopReason | null = null;

  for (const state of search.run()) {
    // Stop if the state space may be infinite. After any other broken assumption we go on, since a
    // violation would be more useful.
    const mayRunForever =
      members.brokenAssumption?.name === "finiteState" || members.protocol.hasTooManyVariations;
    if (mayRunForever) break;

    violated |= state.suspected;
    if ((violated & asked) !== 0)
      maxStates = Math.min(maxStates, search.states + statesAfterViolation);
    if (search.states >= maxStates) break;
    stopReason = await limits.poll(search.states);
    if (stopReason !== null) break;
  }

  const { states, frontier } = search;
  return { suspected: listInvariants(violated), stopReason, states, frontier };
}

/** Takes step 3. Returns the limit that stopped the tests, or null if they ended by themselves. */
async function auditGeneratedSteps(
  request: AsyncSafetyRequest,
  audit: SimulationAudit,
  members: AbstractMembers,
  limits: Limits,
): Promise<StopReason | null> {
  const stepBudget = auditSize.generatedSteps * (request.maxEntries * request.effort);
  const share =
    request.moduleCode?.hasAllRun() === false ? partialAuditShare : getAuditShare(request);
  const tests = audit.testGeneratedSteps(members.transitions.steps, stepBudget * share);
  while (findBrokenAssumption(audit, members) === null) {
    // A line of a module that only a generated step runs must not count as checked.
    if (runWithoutCoverage(() => tests.next()).done === true) break;
    const stopReason = await limits.poll();
    if (stopReason !== null) return stopReason;
  }
  return null;
}

function findBrokenAssumption(
  audit: SimulationAudit,
  members: AbstractMembers,
): BrokenAssumption | null {
  const found = members.brokenAssumption ?? audit.brokenAssumption;
  if (found !== null) return found;
  return audit.protocol.hasTooManyVariations ? { name: "finiteState" } : null;
}
