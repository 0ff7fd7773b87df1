/**
 * Renders the HTML report of a search, or of a single saved run.
 *
 * The page embeds each failing run itself, and builds its timeline in the browser (viewer.tsx). A run is
 * much smaller than its timeline, which has every member's state after every step.
 */

import { basename } from "node:path";

import { compact, pick, upperFirst } from "es-toolkit";

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";
import { renderDocument, renderInteractivePage } from "#traces/render/html/page.tsx";
import { endSentence, formatCountWithNoun } from "#traces/util/format.ts";
import { quorateVersion } from "#traces/util/version.ts";
import type { TestReport } from "./schema.ts";
import { listSummarySections } from "./summary/summary.ts";
import { recheckRun } from "./timeline/involved-members.ts";
import { mayHideCandidates } from "./timeline/steps.ts";
import { Definitions, TestViewer, type ShownFailure, type TestPageData } from "./viewer.tsx";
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
    const failures = runs.map((run, i) =>
      toShownFailure(run, report.failures[i]!, describeOrigin(report)),
    );
    return renderViewer(title, { failures, coverage });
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

/** @param file - The path of the run's JSON file, if that is in the same folder as the page. */
export function renderRunPage(run: SavedRun, file?: string): Promise<string> {
  const verdict = run.replays.reproduced > 0 ? "violated" : "unknown";
  const failure = toShownFailure(run, { file, verdict }, `Shown by quorate ${quorateVersion}.`);
  return renderViewer(failure.header.title, { failures: [failure], coverage: {} });
}

function renderViewer(title: string, data: TestPageData): Promise<string> {
  const body = <TestViewer data={data} opensAt={0} />;
  return renderInteractivePage({ title, body, bundle: "test-viewer.js", data });
}

const describeOrigin = ({ seed }: TestReport): string => `Seed ${seed}, quorate ${quorateVersion}.`;

function toShownFailure(
  run: SavedRun,
  { file, verdict }: { readonly file?: string | undefined; readonly verdict: string },
  origin: string,
): ShownFailure {
  const { property, setup, steps, hello, errorOutput = [] } = run;
  const network = hello.network ?? "any";
  const facts = compact([
    setup.note && endSentence(`Adapter options: ${setup.note}`),
    `Network: ${network}.`,
    `Length: ${formatCountWithNoun(steps.length, "step")}${run.recovery ? ", followed by the liveness check" : ""}.`,
    origin,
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
      Roles: mayHideCandidates(run)
        ? ['No response has the field "candidate", so a candidate looks like a follower.']
        : [],
    },
    errorOutput,
  };
}
