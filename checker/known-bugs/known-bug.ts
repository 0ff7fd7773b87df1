/** The description of a published Raft bug that the model can reproduce. */

import type { ConfigOverrides } from "../../model/cluster/config.ts";
import type { VersionRules } from "../../model/raft/rules.ts";
import type { ScenarioFile } from "../../traces/schema/documents.ts";

export interface KnownBug {
  readonly name: string;
  readonly title: string;
  /** What goes wrong, in two or three sentences. */
  readonly description: string;
  /** Who had the bug, when, and where to read about it. */
  readonly source: string;
  /** The variant to which `rules` and the bug are added. */
  readonly extends: string;
  readonly rules?: Partial<VersionRules>;
  readonly bug: Partial<VersionRules>;
  /** Added instead of the bug; null: Raft has no fix. */
  readonly fix: Partial<VersionRules> | null;
  readonly fixDescription: string;
  readonly start: Start;
  readonly searchConfig?: ConfigOverrides;
  /** Violated with the bug; holds with the fix. */
  readonly property: string;
}

/** A scenario's name, or the members, their links and what may happen to them. */
export type Start =
  string | Omit<ScenarioFile, "format" | "version" | "name" | "says" | "extends"> | ExtendedStart;

/** The others extend "rejoin". */
type ExtendedStart = Pick<ScenarioFile, "extends" | "budgets" | "electionTick">;
