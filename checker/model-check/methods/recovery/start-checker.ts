/**
 * Checks a variant exhaustively from one small initial state (`SmallStart`) at a time, with zero
 * message delay.
 *
 *     const checker = new StartChecker(request, [eventuallyStableLeader], limits);
 *     await checker.check(start); // for example, { outcome: "violated", violation }
 *
 * start-search.ts chooses the initial states. Shrinking tries many of them more than once, so results
 * are cached.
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

/**
 * A search may visit this many states times the square of the election timeout. Two running members
 * need about half of that.
 */
const maxStatesPerTickSquared = 160;
/**
 * In a rolling upgrade, each of two running members may be old or new, so the limit is multiplied by
 * this.
 */
const versionsOfTwo = 4;

const searchConfig = overrideSearchConfig(defaultSearchConfig, { delay: "sync" });

/** The settings that all searches of one checker share. */
interface StartRequest extends Pick<ProgressOptions, "writeInvariants"> {
  /** The variant must have a base. */
  readonly variant: ModelSetup["variant"];
  /** Supplies only the length of a tick and of the election timeout. */
  readonly scenario: ModelSetup["scenario"];
  /** The number of members, if the user has fixed it. Initial states of other sizes are skipped. */
  readonly members?: number | undefined;
}

type StartResult =
  | { readonly outcome: "holds" }
  | { readonly outcome: "violated"; readonly violation: Violated }
  | { readonly outcome: "undecided"; readonly findings: readonly Finding[] }
  /** The user or the module has excluded the state, or no cluster is required to recover from it. */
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
   * Searches from an initial state, or returns its cached result.
   *
   * @param properties - Restricts a new search to these properties, which speeds up shrinking. The
   *   cache ignores this argument. So a cached result may be about other properties, and a restricted
   *   check must not be followed by a wider one.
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

  /**
   * Tests whether an initial state is one that the user asked about, and one from which a cluster must
   * recover.
   */
  isInScope(start: SmallStart): boolean {
    const { members = start.members.length } = this.request;
    if (start.members.length !== members) return false;
    const setup = this.toSetup(start);
    return findBorrowedRules(setup) === null && mustRecoverFrom(start, setup);
  }

  toSetup(start: SmallStart): ModelSetup {
    const { variant, scenario } = this.request;
    const upgradeTiming = variant.rollout && ({ upgrades: "atAnyTime" } as const);
    return {
      variant,
      scenario: { ...toScenario(start, scenario), ...upgradeTiming },
      searchConfig,
    };
  }

  /** Returns a cache key, which is equal for any two descriptions of the same cluster. */
  toKey(start: SmallStart): string {
    return JSON.stringify(this.toSetup(start).scenario);
  }

  /** Searches first for a violation of an invariant, and then for a livelock. */
  async #decide(start: SmallStart, properties: readonly Property[]): Promise<StartResult> {
    const setup = this.toSetup(start);
    if (!this.isInScope(start) || !isStartAllowed(setup) || !canBuildInitialState(setup))
      return { outcome: "outOfScope" };

    const safetySearch = isLarge(start) ? reducedInvariantSearch : invariantSearch;
    const unsafe = (await this.#search(safetySearch, start, properties)).find(isViolated);
    if (unsafe !== undefined) return { outcome: "violated", violation: unsafe };

    // With three running members, a breadth-first search may hit its limit before it closes a cycle.
    // The search with fixed timeouts has far fewer branches, and gets deep enough.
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
 * Tests whether a cluster is required to recover from an initial state. A quorum must be running, and
 * the state must not be one in which etcd itself is stuck. Both must still be true after `start.event`.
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

  // These events can take away any one member: a crashed member need not restart, and a removed one
  // stops.
  return members.every((lost, i) => mustRecover(members.with(i, { ...lost, up: false }), quorum));
}
