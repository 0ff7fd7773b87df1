/** Renders the page of a search: its failures in the viewer, or else only what it has covered. */

import { basename } from "node:path";

import { compact, pick, upperFirst } from "es-toolkit";

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";
import { renderDocument, renderInteractivePage } from "#traces/render/html/page.tsx";
import { endSentence, formatCountWithNoun } from "#traces/util/format.ts";
import { quorateVersion } from "#traces/util/version.ts";
import type { ReportedFailure, TestReport } from "./schema.ts";
import { listSummarySections } from "./summary/summary.ts";
import { recheckRun } from "./timeline/involved-members.ts";
import { Definitions, TestViewer, type ShownFailure } from "./viewer.tsx";
import {
  describeFailure,
  describeSearch,
  formatReplayCommand,
  stateTestHeadline,
} from "./wording.ts";

/** @param runs - The run of each of the report's failures. */
export function renderTestPage(report: TestReport, runs: readonly SavedRun[]): Promise<string> {
  const headline = stateTestHeadline(report);
  const title =
    report.answer === "pass" ? headline : `${report.answer.toUpperCase()} · ${headline}`;
  const coverage = {
    Checked: [...describeSearch(report), describeOrigin(report)],
    ...listSummarySections(report),
  };

  if (runs.length > 0) {
    const failures = runs.map((run, i) => presentFailure(run, report.failures[i]!, report));
    const data = { failures, coverage };
    const body = <TestViewer data={data} opensAt={0} />;
    return renderInteractivePage({ title, body, bundle: "test-viewer.js", data });
  }
  return renderDocument(
    title,
    <main class="report">
      <h1>
        <Prose text={title} />
      </h1>
      <Definitions texts={coverage} />
    </main>,
  );
}

const describeOrigin = ({ seed }: TestReport): string => `Seed ${seed}, quorate ${quorateVersion}.`;

function presentFailure(
  run: SavedRun,
  { file, verdict }: ReportedFailure,
  report: TestReport,
): ShownFailure {
  const { property, setup, steps, hello, errorOutput = [] } = run;
  const network = hello.network ?? "any";
  const facts = compact([
    setup.note && endSentence(`Options: ${setup.note}`),
    `Network: ${network}.`,
    `Length: ${formatCountWithNoun(steps.length, "step")}${run.recovery ? ", and a recovery" : ""}.`,
    describeOrigin(report),
  ]);
  return {
    run: {
      ...pick(run, ["property", "reason", "setup", "start", "steps", "recovery"]),
      hello: pick(hello, ["network"]),
    },
    involvedMembers: recheckRun(run),
    header: {
      title: verdict === "violated" ? `FAIL · ${property}` : `UNKNOWN · ${property}, not confirmed`,
      paragraphs: [upperFirst(describeFailure(run).slice(`${property}: `.length))],
      subtitle: facts.join(" "),
      // The run is saved beside the page.
      links:
        file === undefined ? [] : [{ text: "Saved run", href: encodeURIComponent(basename(file)) }],
    },
    command: file && formatReplayCommand(file),
    setup: {
      Options: compact([setup.note]),
      Network: [network],
      Roles: hasCandidate(run)
        ? []
        : ['no answer has "candidate", so a candidate looks like a follower'],
    },
    errorOutput,
  };
}

const hasCandidate = ({ steps, recovery }: SavedRun): boolean =>
  [...steps, ...(recovery?.steps ?? [])].some(({ outcomes }) =>
    outcomes.some(({ state }) => state?.candidate),
  );
