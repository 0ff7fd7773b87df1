/**
 * Decides the invariants that concern a whole history, and not just one state.
 *
 * Suppose that member 1 leads term 5 and steps down, and then member 2 is elected in term 5. That
 * violates ElectionSafety, although no state has two leaders. States that remember their past would
 * show it (history-cluster.ts), but they cannot be renumbered, and there are far more of them.
 *
 * So we first search the ordinary states, and watch for any step that could lead to such a history
 * (past-monitor.ts), such as a member forgetting its vote. A correct Raft seldom takes one. If it
 * does, the invariant is _in doubt_: no violation is known, but only a search of histories can show
 * that it holds.
 */

import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { ClusterSearchResult } from "#checker/core/exhaustive/incompleteness.ts";
import { isViolated, listReasons, weaken, type Finding } from "#checker/core/findings/finding.ts";
import type { MethodOutcome } from "#checker/core/findings/method.ts";
import type { Reason } from "#checker/core/findings/reasons.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import { PastMonitor } from "./past-monitor.ts";
import type { InvariantModel, InvariantRequest } from "./request.ts";

/** The number of states at which we first ask whether an invariant is in doubt. */
const statesAtFirstCheck = 20_000;

/**
 * The state limit for a quick search of histories. Such a search is often infinite, so it needs one.
 */
const maxStatesOfQuickSearch = 100_000;

/**
 * The state limit for a full search of histories, per state of the first search. The user's limit
 * wins.
 */
const historiesPerState = 8;

/** Accompanies one search of the ordinary states, and searches the histories where that is needed. */
export class HistorySearch {
  readonly #monitor: PastMonitor;
  #statesAtNextCheck = statesAtFirstCheck;
  /** The outcome of the quick search of histories, if one ran during the first search. */
  #quickSearch: MethodOutcome | null = null;

  /** @param searchHistories - Runs a search of states that remember their past. */
  constructor(
    private readonly model: InvariantModel,
    private readonly searchHistories: (request: InvariantRequest) => Promise<MethodOutcome>,
  ) {
    this.#monitor = new PastMonitor(model.cluster, model.setup.scenario, model.properties);
  }

  /** The cluster that the first search must explore, so that its steps are watched. */
  get monitoredCluster(): ClusterTransitionSystem {
    return this.#monitor.cluster;
  }

  /**
   * Runs one quick search of histories as soon as the first search puts an invariant in doubt. A
   * broken module may have infinitely many states, none of which shows its violation, so we cannot
   * wait for the first search to end.
   *
   * @returns Whether every invariant is now known to be violated, so that the first search can stop.
   */
  async refutesAllEarly(soFar: ClusterSearchResult): Promise<boolean> {
    if (this.#quickSearch !== null || soFar.states < this.#statesAtNextCheck) return false;
    this.#statesAtNextCheck = 4 * soFar.states;

    const open = this.model.properties.filter((_, i) => soFar.violations[i] === null);
    const doubtful = open.filter((each) => this.#monitor.explainDoubt(each, soFar) !== null);
    if (doubtful.length === 0) return false;

    this.#quickSearch = await this.#search(doubtful, maxStatesOfQuickSearch);
    return this.#quickSearch.findings.filter(isViolated).length === open.length;
  }

  /**
   * Searches the histories for each invariant in doubt. If that does not decide it, it becomes
   * unknown.
   */
  async settleDoubts(first: MethodOutcome, explored: ClusterSearchResult): Promise<MethodOutcome> {
    const doubts = this.#listDoubts(first.findings, explored);
    const doubtful = this.model.properties.filter((property) => doubts.has(property));
    const second = await this.#searchDoubtful(doubtful, explored);

    const findings = first.findings.map((finding) => {
      const doubt = doubts.get(finding.property);
      if (doubt === undefined) return finding;
      const ofHistories = second.findings.find(({ property }) => property === finding.property);
      if (ofHistories !== undefined && ofHistories.verdict !== "undecided") return ofHistories;
      return weaken(finding, [doubt, ...listReasons(ofHistories ?? finding)]);
    });
    return {
      findings: findings.map((finding) => this.#monitor.ownVotes.qualify(finding)),
      searches: [...first.searches, ...second.searches],
    };
  }

  #listDoubts(findings: readonly Finding[], explored: ClusterSearchResult): Map<Property, Reason> {
    const violated = findings.filter(isViolated).map(({ property }) => property);
    const doubts = new Map<Property, Reason>();
    for (const [i, property] of this.model.properties.entries()) {
      if (violated.includes(property)) continue;
      if (explored.violations[i] !== null) {
        // The state looked like a violation, but was legal after the one path that we replayed. Other
        // paths to the same state may have a history in which it is not.
        doubts.set(property, { kind: "unconfirmedState" });
        continue;
      }
      const doubt = this.#monitor.explainDoubt(property, explored);
      if (doubt !== null) doubts.set(property, { kind: "needsHistories", doubt });
    }
    return doubts;
  }

  async #searchDoubtful(
    doubtful: readonly ClusterInvariant[],
    explored: ClusterSearchResult,
  ): Promise<MethodOutcome> {
    if (doubtful.length === 0) return { findings: [], searches: [] };

    // After an incomplete search or a violation, only the quick search is worth its time.
    const isClean = explored.frontier === 0 && explored.violations.every((found) => found === null);
    if (!isClean)
      return this.#quickSearch ?? (await this.#search(doubtful, maxStatesOfQuickSearch));

    const userLimit = this.model.limits.options.maxStates;
    const usualLimit = Math.max(maxStatesOfQuickSearch, historiesPerState * explored.states);
    return await this.#search(doubtful, userLimit === Infinity ? usualLimit : userLimit);
  }

  #search(properties: readonly ClusterInvariant[], maxStates: number): Promise<MethodOutcome> {
    const { setup, limits, announce } = this.model;
    const limited = limits.withinStates(maxStates);
    return this.searchHistories({ setup, properties, limits: limited, announce });
  }
}
