/**
 * Defines the *scopes*: the sets of executions that a verdict can be about.
 *
 * The core knows one scope, which is all executions of a scenario. But "ElectionSafety holds" can also
 * be proved for any network, and "no violation was found" can be said of a million random steps. Each
 * search input (`Problem`) names its scope, check/methods.ts lists the methods for each kind, and the
 * report prints the scope as the verdict's bounds.
 */

import type { Trace } from "#traces/format/documents.ts";
import type { Problem } from "#checker/core/findings/method.ts";
import type { Property } from "#checker/core/properties/properties.ts";
import type { Timeline } from "#checker/model-check/options/timeline/timeline.ts";

export type AnyScope =
  | ScenarioScope
  | AnyStateScope
  | AnyNetworkScope
  | LatencyScope
  | TimelineScope
  | SampleScope
  | CatchUpScope
  | StartsScope
  | TraceScope;

/** A problem in any of these scopes. */
export type AnyProblem = Problem<Property, AnyScope>;

/** All executions of the problem's `setup`. */
export interface ScenarioScope {
  readonly kind: "scenario";
  /**
   * True if a search of this scenario ends only with state-space reductions. A user's invariant
   * disables those, so it can then be refuted, but not shown to hold.
   */
  readonly isLarge?: boolean;
  /**
   * True if liveness gets only the exhaustive search. The other methods would not respect a small limit
   * on states.
   */
  readonly isBrief?: boolean;
  /** How many entries a log may gain, if safety has to be proved. By default, the proof chooses. */
  readonly maxNewEntries?: number;
}

/** Selects a set of random executions. */
export interface Sampling {
  readonly seed: number;
  /** The election timeouts to try, in ticks. */
  readonly electionTicks: readonly number[];
  /** Scales the size of each search. 1 is the default size. */
  readonly effort: number;
  /**
   * The fraction of the search, at its end, that runs under load: a leader's window of unacknowledged
   * appends fills up, and members apply committed entries late.
   */
  readonly loadShare?: number;
  /** Whether the executions respect the network's bounds on clock skew and message delay. */
  readonly isTimed?: boolean;
  /** Whether new leaders often transfer the leadership at once. */
  readonly handsOver?: boolean;
}

/** The executions from any state that has the size, timing and network of the problem's `setup`. */
interface AnyStateScope {
  readonly kind: "anyState";
}

/**
 * The executions in which no log exceeds `maxEntries` entries, on any network and with any number of
 * faults. The problem's `setup` is the model in which counterexamples are recorded.
 */
export interface AnyNetworkScope extends Sampling {
  readonly kind: "anyNetwork";
  readonly maxEntries: number;
  /** The number of states at which the proof gives up. */
  readonly maxProofStates?: number;
}

/** Random executions of the problem's `setup`, with no further fault. They yield estimates of time. */
export interface LatencyScope extends Pick<Sampling, "seed" | "effort"> {
  readonly kind: "latency";
  /** The mean one-way latency of a message. */
  readonly latencyMs: number;
}

/** Random executions of the problem's `setup`, with the network and the faults of a timeline. */
export interface TimelineScope extends Pick<Sampling, "seed" | "effort"> {
  readonly kind: "timeline";
  readonly timeline: Timeline;
  /** Whether to save one of the executions as a trace. */
  readonly recordsRun: boolean;
}

/**
 * Pairs of runs that compare a modified variant with its base, with the timers of `setup` (see
 * comparison/). No method has this scope, because a comparison involves two models and decides no
 * property.
 */
export interface AgainstBaseScope extends Omit<LatencyScope, "kind"> {
  readonly kind: "againstBase";
  /** The numbers of members. The first gets the most runs. */
  readonly sizes: readonly number[];
}

/** Random executions with random faults. Nothing can be shown to hold in this scope. */
export interface SampleScope extends Sampling {
  readonly kind: "sample";
  /** The numbers of members to try. */
  readonly sizes: readonly number[];
  /** Whether the faults stop, and the cluster then tries to recover. */
  readonly stopsFaults?: true;
}

/**
 * One execution without faults of the problem's `setup`, until its shortest log has caught up. A counterexample
 * may get the shortest of the `electionTicks`.
 */
export interface CatchUpScope extends Pick<Sampling, "seed" | "electionTicks"> {
  readonly kind: "catchUp";
}

/** All executions without faults from some generated initial states, with the timing of `setup`. */
export interface StartsScope extends Pick<Sampling, "seed" | "effort"> {
  readonly kind: "starts";
  /** The number of members of every state, including learners and outsiders. Default: 2 to 5. */
  readonly members?: number;
  /** The most promising initial states, or all others. Default: both. */
  readonly part?: "first" | "rest";
}

/**
 * The one execution that takes the actions of a finite counterexample, which may come from another
 * variant.
 */
export interface TraceScope {
  readonly kind: "trace";
  readonly trace: Trace;
}

/**
 * What a kind of scope covers. Code that derives a verdict asks for these traits, and never tests the
 * kind itself.
 */
interface ScopeTraits {
  /** Whether it is only a random selection, in which a property can be refuted at most. */
  readonly isSampled?: true;
  /** Whether every execution begins in the initial state of the problem's `setup`. */
  readonly hasOneStart?: true;
  /** Whether nothing happens that the scenario of that `setup` does not have. */
  readonly keepsToScenario?: true;
  /** Whether it has every kind of step, so that all of a module's code can run. */
  readonly triesEveryStep?: true;
  /** Whether it is a single execution, from a state that hardly any other search reaches. */
  readonly isGlimpse?: true;
  /** Whether its bounds exclude leadership transfers and reads. */
  readonly excludesRequests?: true;
  /** Whether the random searches of the default checks replace it if it cannot be searched. */
  readonly isReplaceable?: true;
}

export type ScopeKind = (AnyScope | AgainstBaseScope)["kind"];

// prettier-ignore
const scopeTraits: Readonly<Record<ScopeKind, ScopeTraits>> = {
  scenario:    { hasOneStart: true, keepsToScenario: true },
  latency:     { hasOneStart: true, keepsToScenario: true },
  timeline:    { hasOneStart: true },
  catchUp:     { hasOneStart: true, isGlimpse: true },
  trace:       { hasOneStart: true },
  anyNetwork:  { hasOneStart: true, excludesRequests: true, isReplaceable: true },
  anyState:    {},
  sample:      { isSampled: true, triesEveryStep: true },
  starts:      { isSampled: true },
  againstBase: {},
};

export const getScopeTraits = ({ kind }: { readonly kind: ScopeKind }): ScopeTraits =>
  scopeTraits[kind];
