/** Types that describe a published Raft bug and how the model reproduces it. */

import type { SearchConfigOverrides } from "../../model/cluster/config.ts";
import type { VersionRules } from "../../model/raft/rules.ts";
import type { ScenarioFile } from "../../traces/schema/documents.ts";

export interface KnownBug {
  readonly name: string;
  readonly title: string;
  /** A description of the failure in two or three sentences. */
  readonly description: string;
  /** The affected implementations and versions, with references. */
  readonly source: string;
  /** The name of the base variant, to which `rules` and either `bug` or `fix` are applied. */
  readonly extends: string;
  /** The rule overrides that apply both with the bug and with the fix. */
  readonly rules?: Partial<VersionRules>;
  /** The rule overrides that introduce the bug. */
  readonly bug: Partial<VersionRules>;
  /** The rule overrides that replace `bug` in the fixed version, or null if there is no fix. */
  readonly fix: Partial<VersionRules> | null;
  readonly fixDescription: string;
  /** The scenario that triggers the bug. */
  readonly start: KnownBugScenario;
  readonly searchConfig?: SearchConfigOverrides;
  /** The property that the bug violates and the fix restores. */
  readonly property: string;
}

/** The name of a built-in scenario, or the fields of a scenario file. */
export type KnownBugScenario =
  | string
  | Omit<ScenarioFile, "format" | "version" | "name" | "description" | "extends">
  | ScenarioWithBase;

/**
 * A scenario that extends a named built-in scenario. The default base scenario is "rejoin".
 */
type ScenarioWithBase = Pick<ScenarioFile, "extends" | "budgets" | "electionTick">;
