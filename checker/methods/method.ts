/** Defines the interface between `check` and the methods that decide properties. */

import type { ModelSetup } from "../../model/cluster/setup.ts";
import type {
  MethodName,
  RecoveryTimeOdds,
  SearchStatistics,
  Trace,
} from "../../traces/format/documents.ts";
import type { Budget } from "../explore/budget.ts";
import type { Evidence } from "../properties/evidence.ts";
import type { Property } from "../properties/properties.ts";
import type { SamplingOptions } from "./sampling/random.ts";

/** Asks whether properties hold in one scope, which is a set of executions of one variant. */
export interface Question<Asked extends Property = Property> {
  /** A short name for the scope, such as "any network" or "rejoin, sync, crashes 1". */
  readonly scope: string;
  readonly setup: ModelSetup;
  /**
   * If it is null, the scope consists of the executions of `setup`. Otherwise, it consists of all
   * executions in which no log exceeds `maxEntries` entries, on any network and with any number of
   * faults. `setup` is then the model in which counterexamples are recorded.
   */
  readonly anyNetwork: ({ readonly maxEntries: number } & Omit<SamplingOptions, "setup">) | null;
  /**
   * If set, the scope consists of the executions from any state with the size, timing and network of
   * `setup`. Only a proof can answer such a question, and the report omits it if that proof fails.
   */
  readonly isFromAnyState?: true;
  readonly properties: readonly Asked[];
  /**
   * Marks the question about any network in a plain check, which names no scenario and no property.
   * Its verdicts then speak for the whole module, so a statement that never ran makes them unknown.
   */
  readonly isPlainCheck?: boolean;
  /** The names of the properties that a check has by default on other networks, but not on this. */
  readonly omitted?: readonly string[];
}

/** Tests whether a question is only sampled by wide schedules, so that nothing can hold in it. */
export const isWideQuestion = ({ anyNetwork }: Question): boolean =>
  anyNetwork?.wideSizes !== undefined;

/** A way to decide properties: a proof, a search for counterexamples, or the exact search. */
export interface Method<Decidable extends Property = Property> {
  readonly name: MethodName;
  /** Returns the properties of a question that the method can decide, in one group per run. Empty groups are ignored. */
  plan(question: Question): (readonly Decidable[])[];
  /** Examines the properties of one group that no earlier method has decided. */
  run(question: Question<Decidable>, budget: Budget): Promise<MethodOutcome>;
}

export interface MethodOutcome {
  /** At most one finding per property. A method may omit a property that it could not decide. */
  readonly findings: readonly Finding[];
  readonly searches: readonly MethodSearch[];
}

/** The size of a search that a method ran, and why it stopped. */
export type MethodSearch = Omit<SearchStatistics, "variant" | "scope" | "method">;

/** The evidence about one property, with the values and the trace that the method computed. */
export interface Finding extends Evidence {
  readonly property: Property;
  /** The largest value of a worst-case metric. It is the exact worst case if there are no gaps. */
  readonly largest?: number | "unbounded";
  /** A value that no execution exceeds, although none may attain it. */
  readonly upperBound?: number;
  /**
   * The largest value with at most one collision, if timeouts are assumed to be fair. `largest` then
   * covers the executions with no collision.
   */
  readonly largestWithCollision?: number;
  readonly recovery?: RecoveryTimeOdds;
  /** The counterexample, or an execution that attains `largest`. */
  readonly trace?: Trace;
  /** Remarks that do not affect the verdict. */
  readonly notes?: readonly string[];
}

/** Returns the properties of the given kinds that a question asks about a scenario. */
export function selectScenarioProperties<Kind extends Property["kind"]>(
  { anyNetwork, isFromAnyState, properties }: Question,
  ...kinds: readonly Kind[]
): (Property & { readonly kind: Kind })[] {
  if (anyNetwork !== null || isFromAnyState) return [];
  return properties.filter((property): property is Property & { readonly kind: Kind } =>
    kinds.some((kind) => kind === property.kind),
  );
}
