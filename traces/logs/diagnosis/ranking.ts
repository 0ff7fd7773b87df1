/** Runs all cause detectors and ranks their findings. Every output format uses this ranking. */

import type { LogAnalysis } from "../history/analysis.ts";
import { isIntervalOngoing } from "../history/intervals.ts";
import type { LeaderOutage } from "../history/leadership.ts";
import { beginsWithFirstStart } from "../history/observations.ts";
import { causeCategoriesByPriority } from "./cause.ts";
import type { CauseFinding } from "./cause.ts";
import { electionCauseDetectors } from "./causes/election.ts";
import { errorCauseDetectors } from "./causes/errors.ts";
import { lifecycleCauseDetectors } from "./causes/lifecycle.ts";
import { membershipCauseDetectors } from "./causes/membership.ts";
import { networkCauseDetectors } from "./causes/network.ts";
import { forcedRecoveryCauseDetectors } from "./causes/recovery.ts";
import { slownessCauseDetectors } from "./causes/slowness.ts";
import { storageCauseDetectors } from "./causes/storage.ts";
import { unexplainedCauseDetectors } from "./causes/unexplained.ts";

const detectors = [
  ...forcedRecoveryCauseDetectors,
  ...membershipCauseDetectors,
  ...storageCauseDetectors,
  ...errorCauseDetectors,
  ...lifecycleCauseDetectors,
  ...slownessCauseDetectors,
  ...networkCauseDetectors,
  ...electionCauseDetectors,
  ...unexplainedCauseDetectors,
];

/**
 * The minimum duration for a past outage with an unknown cause to be ranked as an outage. A shorter
 * one ranks below every known fault.
 */
const minOutageMs = 1000;

/**
 * Returns all findings, the most important first. The list is never empty.
 *
 * 1. Faults that are ongoing when the logs end, root causes before their symptoms.
 * 2. Causes of past outages, longest outage first, root causes before their symptoms.
 * 3. Faults that caused no outage, then planned operations, warnings and routine events.
 */
export function rankFindings(analysis: LogAnalysis): CauseFinding[] {
  const findings = detectors.flatMap((detect) => detect(analysis));
  const roots = new Map<LeaderOutage, CauseFinding>();
  for (const finding of findings.toSorted((a, b) => b.priority - a.priority))
    for (const outage of finding.outages) roots.set(outage, finding);
  const ranked = [];
  for (const finding of findings) {
    const isSymptom =
      finding.priority >= causeCategoriesByPriority.indexOf("election") &&
      finding.outages.some((outage) => roots.get(outage)!.priority < finding.priority);
    if (!isSymptom || finding.kind !== "unknown")
      ranked.push({ finding, key: [Number(isSymptom), ...computeSortKey(finding, analysis)] });
  }
  ranked.sort(
    (a, b) =>
      a.key.map((value, i) => value - b.key[i]!).find((difference) => difference !== 0) ?? 0,
  );
  return ranked.map(({ finding }) => finding);
}

/**
 * Returns a finding's sort key. Keys are compared lexicographically, and smaller keys rank first.
 */
function computeSortKey(finding: CauseFinding, analysis: LogAnalysis): number[] {
  const { severity, priority, certainty, startMs, latestStartMs } = finding;
  const outage = findWorstOutageOfFinding(finding, analysis);
  const outageMs =
    outage === null
      ? 0
      : Math.min(outage.endMs, analysis.lastMs) -
        Math.min(outage.startMs, Math.max(0, outage.earliestStartMs));
  const uncertainty = Number(certainty === "unknown");
  if (severity !== "fault")
    return [{ planned: 3, warning: 4, routine: 5 }[severity], priority, -outageMs, -startMs];
  if (isIntervalOngoing(finding) || (outage !== null && isIntervalOngoing(outage))) {
    // A fault that the cluster survived ranks below a later fault that caused the loss of quorum.
    const wasSurvived =
      priority >= causeCategoriesByPriority.indexOf("process") &&
      outage?.previous != null &&
      isIntervalOngoing(outage) &&
      outage.faults.some(
        (fault) => fault.startMs - latestStartMs > analysis.profile.reportDelayMs,
      ) &&
      latestStartMs < outage.startMs - 3 * analysis.electionMs;
    return [0, Number(wasSurvived), uncertainty, priority, -outageMs, -latestStartMs];
  }
  // The wait for a new cluster's first leader is not ranked as an outage, because the members
  // cannot reach each other until all have started.
  const isFirstStart = outage?.previous === null && beginsWithFirstStart(outage.next!.first.member);
  if (outage !== null && !isFirstStart && (certainty !== "unknown" || outageMs >= minOutageMs))
    return [1, -outageMs, priority, startMs];
  return [2, uncertainty, priority, startMs - finding.endMs];
}

/**
 * Returns the cluster's last outage if both that outage and the finding are ongoing. Otherwise,
 * returns the longest outage that the finding caused, or null if it caused none.
 */
export function findWorstOutageOfFinding(
  finding: CauseFinding,
  { outages }: LogAnalysis,
): LeaderOutage | null {
  const last = outages.at(-1);
  if (last !== undefined && isIntervalOngoing(last) && isIntervalOngoing(finding)) return last;
  return finding.outages.toSorted((a, b) => b.endMs - b.startMs - (a.endMs - a.startMs))[0] ?? null;
}
