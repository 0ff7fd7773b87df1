/**
 * Names the traces of a report. Each has a page, NAME.html:
 *
 *     trace            the execution that matches the logs
 *     prevote          the slowest recovery with PreVote
 *     livelock-ID-N    loop N of the mitigation with that ID
 *     unsafe           a violation of safety, if the model has one
 */

import type { CheckedMitigation, Incident } from "#checker/analysis/incident/types.ts";
import { listInputPaths } from "#checker/analysis/incident/wording/explanation.ts";
import type { Trace } from "#traces/format/documents.ts";
import { hideLocalPaths } from "#traces/util/files.ts";

export const traceNames = { match: "trace", preVote: "prevote", unsafe: "unsafe" };
export const fileNames = { page: "index.html", trace: "trace.json", scenario: "scenario.json" };

export const nameLivelock = (id: CheckedMitigation["id"], index: number): string =>
  `livelock-${id}-${index + 1}`;

export const isReportFileName = (name: string): boolean =>
  Object.values(fileNames).includes(name) ||
  Object.values(traceNames).some((trace) => name === `${trace}.html`) ||
  /^livelock-[a-z]+-\d+\.html$/.test(name);

/** Returns the traces by name. A report is meant to be shared, so they have no local paths. */
export function listTraces({ match, mitigations, analysis }: Incident): Map<string, Trace> {
  const traces = new Map<string, Trace>();
  if (match !== null)
    traces.set(
      traceNames.match,
      hideLocalPaths(match.trace, listInputPaths(analysis.logs.history)),
    );

  for (const mitigation of mitigations) {
    const { id, slowest, safety } = mitigation;
    for (const [i, trace] of listLivelocks(mitigation).entries())
      traces.set(nameLivelock(id, i), trace);
    if (slowest?.verdict === "holds" && slowest.trace)
      traces.set(traceNames.preVote, slowest.trace);

    const violation = safety.find(({ verdict }) => verdict === "violated");
    if (violation?.trace) traces.set(traceNames.unsafe, violation.trace);
  }
  return traces;
}

function listLivelocks({
  stableLeader: { verdict, picture, trace },
}: CheckedMitigation): readonly Trace[] {
  if (verdict !== "violated") return [];
  return picture?.loopTraces.length ? picture.loopTraces : [trace];
}
