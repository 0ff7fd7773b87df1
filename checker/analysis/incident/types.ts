/**
 * Defines the results that the steps in incident.ts pass on: the report itself, the analysis and the
 * trace behind it, and the mitigations that were checked, such as "enable PreVote".
 */

import type { Result } from "#checker/model-check/check/result.ts";
import type { RecoveryTimeEstimate } from "#checker/core/findings/recovery-estimate.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";
import type { Analysis } from "./explain/analysis.ts";
import type { Match } from "./explain/match.ts";
import type { IncidentReport, MitigationRow } from "./schema.ts";

/** A report, and the results behind it. */
export interface Incident {
  readonly report: IncidentReport;
  readonly analysis: Analysis;
  readonly match: Match | null;
  readonly mitigations: readonly CheckedMitigation[];
}

/** A change that an operator could have made, as a model that starts where the outage began. */
export interface Mitigation {
  readonly id: MitigationRow["id"];
  readonly label: string;
  readonly variant: RaftVariant;
  readonly scenario: Scenario;
}

export interface CheckedMitigation extends Mitigation {
  readonly stableLeader: Result;
  /** This and the following results are missing where check-mitigations.ts does not ask for them. */
  readonly rounds: Result | undefined;
  readonly safety: readonly Result[];
  readonly slowest: Result | undefined;
  readonly recovery: RecoveryTimeEstimate | undefined;
}
