/** Writes the page of a comparison: its table, the plot of the outages, and the folded state spaces. */

import { compact, uniq } from "es-toolkit";

import { RecoveryPlot } from "#checker/reports/figures/recovery-plot.tsx";
import { StateSpaces } from "#checker/reports/figures/state-spaces.tsx";
import { saveReportFiles } from "#traces/format/write.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";
import { renderDocument } from "#traces/render/html/page.tsx";
import { endSentence } from "#traces/util/format.ts";
import { formatBaseComparisons } from "./base-comparison.ts";
import {
  describeComparison,
  tabulateComparison,
  type ComparedCheck,
  type ComparisonCell,
} from "./comparison.ts";
import { explainCulprit } from "./headline.ts";
import { formatAssumptions } from "./result-text.ts";

/**
 * Saves the page in the directory that has the traces of the checks, and returns its name.
 *
 * @param answer - The first lines of the screen.
 * @throws UsageError if it cannot be written.
 */
export async function saveComparisonPage(
  directory: string,
  answer: readonly string[],
  checks: readonly ComparedCheck[],
): Promise<string> {
  const name = "comparison.html";
  const title = answer.map((line) => line.trim().replace("  ", ": ")).join(" ");
  const html = await renderDocument(title, <ComparisonPage {...{ title, checks }} />);
  saveReportFiles(directory, new Map([[name, html]]));
  return name;
}

function ComparisonPage({ title, checks }: { title: string; checks: readonly ComparedCheck[] }) {
  const all = checks.flatMap(({ results }) => results);
  const rows = uniq(checks.map(({ name }) => name)).map((label) => {
    const own = all.filter(({ variant }) => variant === label);
    const drawn = own.find(({ stateSpace }) => stateSpace?.loops.every(({ html }) => html));
    return {
      label,
      recovery: own.find((each) => each.recovery)?.recovery,
      stateSpace: drawn?.stateSpace,
    };
  });
  // A scenario with its own initial state may have inherited a description that no longer fits.
  const scenarios = all
    .flatMap(({ task }) =>
      task?.kind === "scenario" || task?.kind === "latency" ? task.scenarioSettings : [],
    )
    .filter(({ cluster }) => cluster === undefined);
  const againstBases = uniq(checks.map(({ report }) => report)).flatMap((report) =>
    formatBaseComparisons(report, true, (text, label) => [`${label.trim()} ${text}`]),
  );
  const grounds = {
    Scenario: uniq(scenarios.map(({ name, description }) => `${name}: ${description}`)),
    ...describeComparison(checks),
    Assumed: compact([formatAssumptions(all).join(" ")]),
  };
  return (
    <main class="report">
      <h1>
        <Prose text={title} />
      </h1>
      <div class="beside">
        <section>
          <Table checks={checks} />
          {compact(checks.map(({ culprit }) => culprit)).map((culprit) => (
            <p>
              <Prose text={endSentence(explainCulprit(culprit))} />{" "}
              {culprit.trace && <a href={encodeURIComponent(culprit.trace)}>JSON</a>}
            </p>
          ))}
          {againstBases.map(([heading, ...lines]) => [
            <p>
              <Prose text={heading!} />
            </p>,
            <ul>
              {lines.map((line) => (
                <li>
                  <Prose text={line} />
                </li>
              ))}
            </ul>,
          ])}
          <dl class="definitions bounds">
            {Object.entries(grounds).map(
              ([heading, texts]) =>
                texts[0] && [
                  <dt>{heading}</dt>,
                  <dd>
                    {texts.map((text) => (
                      <div>
                        <Prose text={text} />
                      </div>
                    ))}
                  </dd>,
                ],
            )}
          </dl>
        </section>
        <RecoveryPlot rows={rows} />
      </div>
      <StateSpaces rows={rows} />
    </main>
  );
}

function Table({ checks }: { checks: readonly ComparedCheck[] }) {
  const { titles, rows } = tabulateComparison(checks);
  return (
    <table class="verdicts by-property">
      <thead>
        <tr>
          <th scope="col">Variant</th>
          {titles.map((title) => (
            <th scope="col">
              <Prose text={title.replaceAll(/(?<=[a-z])(?=[A-Z])/g, " ")} />
              {title === "RecoveryTime" && <div class="bounds">mean / 99 %</div>}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map(({ label, cells }) => (
          <tr>
            <th scope="row">
              <Prose text={label} />
            </th>
            {cells.map((cell, i) => renderCell(cell, titles[i]!))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

const cellClasses = {
  holds: "pass",
  violated: "fail",
  unknown: "unknown",
  vacuous: "",
  estimated: "",
};

/** A phone has no room for columns, so the style sheet puts the title beside each cell. */
function renderCell({ text, verdict, result }: ComparisonCell, title: string) {
  const file = result?.html ?? result?.trace;
  return (
    <td
      data-title={title === "RecoveryTime" ? `${title}, mean / 99 %` : title}
      class={verdict && cellClasses[verdict]}
    >
      {file ? <a href={encodeURIComponent(file)}>{text}</a> : text}
    </td>
  );
}
