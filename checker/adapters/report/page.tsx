/** Renders the page of a search: its answer, what it has covered, and each failure with its sequence diagram. */

import type { SavedRun } from "#checker/adapters/failures/saved-run.ts";
import { escapeInvisibleCharacters } from "#traces/render/html/page-data.ts";
import { CommandBlock, Prose } from "#traces/render/html/page-helpers.tsx";
import { renderDocument } from "#traces/render/html/page.tsx";
import { RunDiagram } from "./diagram.tsx";
import { formatRunTable } from "./run-table.ts";
import type { TestReport } from "./schema.ts";
import {
  describeFailure,
  describeSearch,
  formatReplayCommand,
  listCoverage,
  stateHeadline,
} from "./wording.ts";

/** @param runs - The run of each of the report's failures. */
export function renderTestPage(report: TestReport, runs: readonly SavedRun[]): Promise<string> {
  const headline = stateHeadline(report);
  const title =
    report.answer === "pass" ? headline : `${report.answer.toUpperCase()} · ${headline}`;
  const coverage = Object.entries({ Checked: describeSearch(report), ...listCoverage(report) });

  return renderDocument(
    title,
    <main class="report">
      <h1>
        <Prose text={title} />
      </h1>
      <table class="verdicts">
        {coverage.flatMap(([label, texts]) =>
          texts.map((text, i) => (
            <tr>
              {i === 0 && (
                <th scope="row" rowSpan={texts.length}>
                  {label}
                </th>
              )}
              <td style={{ textAlign: "left" }}>
                <Prose text={text} />
              </td>
            </tr>
          )),
        )}
      </table>
      {runs.map((run, i) => (
        <FailureSection run={run} file={report.failures[i]!.file} />
      ))}
    </main>,
  );
}

function FailureSection({
  run,
  file,
}: {
  readonly run: SavedRun;
  readonly file: string | undefined;
}) {
  return (
    <section>
      <h2>{run.replays.reproduced > 0 ? "Failure" : "Not confirmed"}</h2>
      <p>
        <Prose text={describeFailure(run)} />
      </p>
      {run.setup.note !== undefined && (
        <p class="bounds">
          <Prose text={`Options: ${run.setup.note}`} />
        </p>
      )}
      {file !== undefined && <CommandBlock command={formatReplayCommand(file)} />}
      <Preformatted lines={formatRunTable(run)} />
      {run.errorOutput?.length ? <Preformatted lines={run.errorOutput} /> : null}
      <RunDiagram run={run} />
    </section>
  );
}

const Preformatted = ({ lines }: { readonly lines: readonly string[] }) => (
  <pre style={{ overflowX: "auto" }} tabIndex={0}>
    {lines.map(escapeInvisibleCharacters).join("\n")}
  </pre>
);
