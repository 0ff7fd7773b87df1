/**
 * Summarizes a search for a reader who has one question: how much was actually tested? For example:
 *
 *     Search
 *       Random simulation  97 runs with random faults and requests
 *       Fault injection    63 runs, which tried 20 of the 4,698 cases found so far (0%).
 *
 *     Not reached
 *       - A leader restarts and loses a log entry that a follower already has.
 *
 * Each section has its own file in this folder. The terminal output (cli/output/test-output.ts) and
 * the HTML report (page.tsx) only lay the sections out.
 */

import type { TestReport } from "#checker/real-code/report/schema.ts";
import { formatList } from "#traces/util/format.ts";
import { listAdapterRemarks } from "./adapter-remarks.ts";
import { listCoverageCounts, type CoverageCount } from "./coverage.ts";
import { listBroadTagWarnings, listEarlierFiles, listKnownFailures } from "./known-failures.ts";
import { describeLivenessChecks, describeRejoins } from "./liveness.ts";
import { listNotReached, listUnreliableActions } from "./not-reached.ts";
import { describeFaultInjection, describeRandomRuns, listSearchWarnings } from "./search.ts";

/** Maps the title of each section to its items. A section without items is not shown. */
export type SummarySections = Readonly<Record<string, readonly string[]>>;

export interface TestSummary {
  /** Weaknesses of the search that the reader must not overlook. */
  readonly warnings: readonly string[];
  /** What each part of the search did. */
  readonly search: SummarySections;
  readonly coverage: readonly CoverageCount[];
  readonly lists: SummarySections;
}

export function summarizeTest(report: TestReport): TestSummary {
  return {
    warnings: [...listSearchWarnings(report), ...listBroadTagWarnings(report)],
    search: {
      "Random simulation": describeRandomRuns(report),
      "Fault injection": describeFaultInjection(report),
      "Liveness check": describeLivenessChecks(report),
      Rejoin: describeRejoins(report),
    },
    coverage: listCoverageCounts(report),
    lists: {
      "Known failures (--known)": listKnownFailures(report),
      "Not reached": listNotReached(report),
      "Seldom succeeded (the search is weaker than it looks)": listUnreliableActions(report),
      "Not checked": report.notChecked.map(
        ({ names, reason }) => `${formatList(names)}, ${reason}`,
      ),
      Adapter: listAdapterRemarks(report),
      "Saved by earlier searches": listEarlierFiles(report),
    },
  };
}

/** Returns the summary as one list of sections, which is how the HTML report shows it. */
export function listSummarySections(report: TestReport): SummarySections {
  const { warnings, search, coverage, lists } = summarizeTest(report);
  const counts = coverage.map(({ count, label }) => `${count} ${label}`);
  return {
    Warning: warnings,
    ...search,
    Coverage: counts.length === 0 ? [] : [counts.join(", ")],
    ...lists,
  };
}
