/**
 * Labels what a search made the library do, such as "308 elections won". The counts come from the
 * adapter's responses, so a request that the library ignored or refused is not among them.
 */

import type { TestReport } from "#checker/real-code/report/schema.ts";
import { formatWithThousandsSeparators } from "#traces/util/format.ts";

export interface CoverageCount {
  /** The number, already formatted. It is separate so that the terminal can align it. */
  readonly count: string;
  readonly label: string;
}

type Counter = keyof TestReport["exercised"];

const labels: Readonly<Record<Counter, readonly [singular: string, plural: string]>> = {
  elections: ["election won", "elections won"],
  writes: ["write applied", "writes applied"],
  reads: ["read served", "reads served"],
  restarts: ["restart", "restarts"],
  snapshots: ["snapshot taken", "snapshots taken"],
  membershipChanges: ["membership change", "membership changes"],
  learners: ["learner added", "learners added"],
  transfers: ["leadership transfer", "leadership transfers"],
  stalls: ["disk stall", "disk stalls"],
  jobs: ["background job ended", "background jobs ended"],
};

export const listCoverageCounts = ({ exercised }: TestReport): CoverageCount[] =>
  (Object.keys(labels) as Counter[])
    .filter((name) => exercised[name] > 0)
    .map((name) => ({
      count: formatWithThousandsSeparators(exercised[name]),
      label: labels[name][exercised[name] === 1 ? 0 : 1],
    }));
