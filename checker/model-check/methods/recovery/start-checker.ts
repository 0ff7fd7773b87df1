/**
 * Checks a variant exhaustively from one small start (small-starts.ts) at a time, on a synchronous network.
 *
 *     const checker = new StartChecker(request, [eventuallyStableLeader], limits);
 *     await checker.check(start); // for example, { outcome: "violated", violation }
 *
 * start-search.ts chooses the starts. It meets many of them again while it shrinks, so results are cached.
 */

import { sumBy } from "es-toolkit";

import {
  invariantSearch,
  reducedInvariantSearch,
} from "#checker/core/exhaustive/invariants/invariant-search.ts";
import type { ProgressOptions } from "#checker/core/exhaustive/progress/checkpoints.ts";
import { defineProgressSearch } from "#checker/core/exhaustive/progress/progress-search.ts";
import { noteAskedSettings } from "#checker/core/exhaustive/traces/asked-settings.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import { silentProgressReporter } from "#checker/core/explore/progress-reporter.ts";
import { isViolated, type Finding, type Violated } from "#checker/core/findings/finding.ts";
import { pickPanic, type Method } from "#checker/core/findings/method.ts";
import { mustRecover } from "#checker/core/properties/must-recover.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import { faultFreeLassoSearch } from "#checker/model-check/methods/sampling/lasso-search.ts";
import {
  canBuildInitialState,
  isStartAllowed,
} from "#checker/model-check/modules/declarations/design.ts";
import { defaultSearchConfig, overrideSearchConfig } from "#model/cluster/config.ts";
import { createInitialState } from "#model/cluster/scenarios/initial-state.ts";
import { resolveSetupRules, type ModelSetup } from "#model/cluster/setup.ts";
import { findBorrowedRules } from "#model/cluster/variants/borrowed-rules.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { hasUninformedVoter, type SmallStart } from "./small-starts.ts";
import { toScenario } from "./start-scenario.ts";
import { isLarge } from "./start-trials.ts";

/** The state limit of a search, per square of the election timeout. Two running members need half of it. */
const maxStatesPerTickSquared = 160;
/** A rollout multiplies that limit for two running members, since each of them may be old or new. */
const versionsOfTwo = 4;

const searchConfig = overrideSearchConfig(defaultSearchConfig, { delay: "sync" });

/** What all starts have in common. */
interface StartRequest extends Pick<ProgressOptions, "writeInvariants"> {
  /** The variant must have a base. */
  readonly variant: ModelSetup["variant"];
  /** Supplies only the length of a tick and of the election timeout. */
  readonly scenario: ModelSetup["scenario"];
  /** The only size that a start may have, if the user has chosen one. */
  readonly members?: number | undefined;
}

type StartResult =
  | { readonly outcome: "holds" }
  | { readonly outcome: "violated"; readonly violation: Violated }
  | { readonly outcome: "undecided"; readonly findings: readonly Finding[] }
  /** The user or the module has ruled the start out, or no cluster has to recover from it. */
  | { readonly outcome: "outOfScope" }
  /** A limit of the whole check was reached before the search could begin. */
  | { readonly outcome: "notSearched" };

export class StartChecker {
  /** The number of states in all searches so far. */
  states = 0;
  /** The numbers of members in those searches. */
  readonly sizes = new Set<number>();
  /** The first panic of a member that any search has seen. */
  firstPanic: ReturnType<typeof pickPanic> = {};

  readonly #progressSearch: Method;
  readonly #resultsByStart = new Map<string, StartResult>();

  constructor(
    readonly request: StartRequest,
    readonly properties: readonly Property[],
    readonly limits: Limits,
  ) {
    this.#progressSearch = defineProgressSearch(pickDefined(request, ["writeInvariants"]));
  }

  /**
   * Searches from a start, unless its result is known.
   *
   * @param properties - Narrows a new search, for shrinking. The cache has one result per start, so a known
   *   result may be about other properties, and no wider check may follow a narrow one.
   */
  async check(start: SmallStart, properties = this.properties): Promise<StartResult> {
    const key = this.toKey(start);
    const known = this.#resultsByStart.get(key);
    if (known !== undefined) return known;
    if (this.limits.isReached()) return { outcome: "notSearched" };

    const result = await this.#decide(start, properties);
    this.#resultsByStart.set(key, result);
    return result;
  }

  /** Returns the violations of progress that a breadth-first search finds. Their traces are short. */
  async findShortestViolations(
    start: SmallStart,
    properties: readonly Property[],
  ): Promise<Violated[]> {
    const findings = await this.#search(this.#progressSearch, start, properties);
    return findings.filter(isViolated);
  }

  /** Tests that a start is among those that the user has asked about, and that it must recover. */
  isInScope(start: SmallStart): boolean {
    const { members = start.members.length } = this.request;
    if (start.members.length !== members) return false;
    const setup = this.toSetup(start);
    return findBorrowedRules(setup) === null && mustRecoverFrom(start, setup);
  }

  toSetup(start: SmallStart): ModelSetup {
    const { variant, scenario } = this.request;
    const mixtures = variant.rollout && ({ upgrades: "atAnyTime" } as const);
    return { variant, scenario: { ...toScenario(start, scenario), ...mixtures }, searchConfig };
  }

  /** Two starts have the same key if they describe the same cluster. */
  toKey(start: SmallStart): string {
    return JSON.stringify(this.toSetup(start).scenario);
  }

  /** Searches from one start, first for a violation of an invariant and then for a livelock. */
  async #decide(start: SmallStart, properties: readonly Property[]): Promise<StartResult> {
    const setup = this.toSetup(start);
    if (!this.isInScope(start) || !isStartAllowed(setup) || !canBuildInitialState(setup))
      return { outcome: "outOfScope" };

    const safetySearch = isLarge(start) ? reducedInvariantSearch : invariantSearch;
    const unsafe = (await this.#search(safetySearch, start, properties)).find(isViolated);
    if (unsafe !== undefined) return { outcome: "violated", violation: unsafe };

    // With three running members, a breadth-first search may hit its limit before it closes a cycle.
    // Following single executions gets deep enough.
    if (isLarge(start) && properties.some(({ kind }) => kind === "progress")) {
      const lassos = await this.#search(faultFreeLassoSearch, start, [eventuallyStableLeader]);
      if (lassos.length > 0) return toStartResult(lassos);
    }
    return toStartResult(await this.#search(this.#progressSearch, start, properties));
  }

  /** Runs a method on those of the properties that it can decide, and updates the statistics. */
  async #search(method: Method, start: SmallStart, asked: readonly Property[]) {
    const setup = this.toSetup(start);
    const properties = asked.filter(method.accepts);
    if (properties.length === 0) return [];

    const factor = setup.variant.rollout && !isLarge(start) ? versionsOfTwo : 1;
    const maxStates = factor * maxStatesPerTickSquared * setup.scenario.electionTick ** 2;
    const limits = this.limits.withinStates(maxStates).with({ progress: silentProgressReporter });
    const problem = { scope: { kind: "scenario" }, setup, properties } as const;
    const { findings, searches } = await method.run(problem, limits);

    this.sizes.add(setup.scenario.members);
    this.firstPanic = pickPanic([this.firstPanic, ...searches]);
    this.states += sumBy(searches, ({ states }) => states);
    return findings.map((finding) => noteAskedSettings(finding, setup));
  }
}

function toStartResult(findings: readonly Finding[]): StartResult {
  const violation = findings.find(isViolated);
  if (violation !== undefined) return { outcome: "violated", violation };
  if (findings.every(({ verdict }) => verdict === "holds")) return { outcome: "holds" };
  return { outcome: "undecided", findings };
}

/**
 * Tests whether recovery can be demanded from a start: a quorum runs, and the cluster is in no dead
 * end that etcd has too. That must remain so after the event that the start still allows.
 */
function mustRecoverFrom(start: SmallStart, setup: ModelSetup): boolean {
  const { event, change } = start;
  // Two changes of membership may each leave a majority running, and yet lose it together.
  if (event === "reconfigurations" && change !== null) return false;

  // A voter that does not know that a change is committed may lack a quorum in its own view. Only
  // PreVote keeps it from raising its term forever.
  const { module, ...rules } = resolveSetupRules(setup);
  if (!rules.preVote && hasUninformedVoter(start)) return false;

  const members = createInitialState(rules, setup.scenario, searchConfig).localStates;
  const quorum = findDeclaredQuorum(setup.variant.rules);
  if (!mustRecover(members, quorum)) return false;
  if (event !== "restarts" && event !== "reconfigurations") return true;

  // These events may cost any member: one that crashes need not restart, and a removed one stops.
  return members.every((lost, i) => mustRecover(members.with(i, { ...lost, up: false }), quorum));
}
