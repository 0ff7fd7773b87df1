/**
 * Writes the page of a comparison. Beside the table, it has all the evidence that the screen leaves out,
 * a plot of the recovery times, and a picture of each row's state space.
 */

import { compact, uniq } from "es-toolkit";

import type { TaskResult } from "#checker/plan/task-result.ts";
import { RecoveryPlot } from "#checker/check/figures/recovery-plot.tsx";
import { StateSpaces } from "#checker/check/figures/state-spaces.tsx";
import { saveReportFiles } from "#traces/format/write.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";
import { renderDocument } from "#traces/render/html/page.tsx";
import { endSentence } from "#traces/util/format.ts";
import { groupToMap } from "#traces/util/group.ts";
import { describeBaseComparison } from "./base-comparison.ts";
import {
  recoveryTimeSubtitle,
  tabulateComparison,
  type ComparisonCell,
} from "./comparison-table.ts";
import { describeAllGrounds, type ComparedCheck } from "./comparison.ts";
import { explainCulprit } from "./headline.ts";
import { describeTestedAssumptions } from "./footnote.ts";

/**
 * Saves the page in the directory that has the traces of the checks, and returns its name.
 *
 * @param title - The answer, as one line of plain text.
 * @throws UsageError if it cannot be written.
 */
export async function saveComparisonPage(
  directory: string,
  title: string,
  checks: readonly ComparedCheck[],
): Promise<string> {
  const name = "comparison.html";
  const html = await renderDocument(title, <ComparisonPage title={title} checks={checks} />);
  saveReportFiles(directory, new Map([[name, html]]));
  return name;
}

interface ChecksProps {
  readonly checks: readonly ComparedCheck[];
}

function ComparisonPage({ title, checks }: ChecksProps & { title: string }) {
  const figures = listFigures(checks);
  return (
    <main class="report">
      <h1>
        <Prose text={title} />
      </h1>
      <div class="beside">
        <section>
          <Table checks={checks} />
          <Culprits checks={checks} />
          <BaseComparisons checks={checks} />
          <Grounds checks={checks} />
        </section>
        <RecoveryPlot rows={figures} />
      </div>
      <StateSpaces rows={figures} />
    </main>
  );
}

/** Returns the data that the plot and the picture need for each row. */
function listFigures(checks: readonly ComparedCheck[]) {
  // The picture links each loop to its counterexample, so those pages must have been saved.
  const canBeDrawn = ({ stateSpace }: TaskResult) => stateSpace?.loops.every(({ html }) => html);

  return [...groupToMap(checks, ({ name }) => name)].map(([label, ofRow]) => {
    const results = ofRow.flatMap((check) => check.results);
    return {
      label,
      recovery: results.find(({ recovery }) => recovery)?.recovery,
      stateSpace: results.find(canBeDrawn)?.stateSpace,
    };
  });
}

function Table({ checks }: ChecksProps) {
  const { titles, rows } = tabulateComparison(checks);
  return (
    <table class="verdicts by-property">
      <thead>
        <tr>
          <th scope="col">Variant</th>
          {titles.map((title) => (
            <th scope="col">
              <Prose text={title.replaceAll(/(?<=[a-z])(?=[A-Z])/g, " ")} />
              {title === "RecoveryTime" && <div class="bounds">{recoveryTimeSubtitle}</div>}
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
            {cells.map((cell, i) => (
              <TableCell cell={cell} title={titles[i]!} />
            ))}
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
function TableCell({ cell, title }: { cell: ComparisonCell; title: string }) {
  const { text, verdict, result } = cell;
  const file = result?.html ?? result?.trace;
  return (
    <td
      data-title={title === "RecoveryTime" ? `${title}, ${recoveryTimeSubtitle}` : title}
      class={verdict && cellClasses[verdict]}
    >
      {file ? <a href={encodeURIComponent(file)}>{text}</a> : text}
    </td>
  );
}

function Culprits({ checks }: ChecksProps) {
  const paragraphs = compact(checks.map(({ culprit }) => culprit)).map((culprit) => (
    <p>
      <Prose text={endSentence(explainCulprit(culprit))} />{" "}
      {culprit.trace && <a href={encodeURIComponent(culprit.trace)}>JSON</a>}
    </p>
  ));
  return <>{paragraphs}</>;
}

function BaseComparisons({ checks }: ChecksProps) {
  const reports = uniq(checks.map(({ report }) => report));
  const comparisons = reports.flatMap(({ baseComparisons = [] }) => baseComparisons);

  const lists = comparisons.map((comparison) => {
    const { title, differences, remarks } = describeBaseComparison(comparison, true);
    const items = [...differences.map(({ change, text }) => `${change} ${text}`), ...remarks];
    return (
      <>
        <p>
          <Prose text={title} />
        </p>
        <ul>
          {items.map((item) => (
            <li>
              <Prose text={item} />
            </li>
          ))}
        </ul>
      </>
    );
  });
  return <>{lists}</>;
}

function Grounds({ checks }: ChecksProps) {
  const results = checks.flatMap((check) => check.results);
  const tested = describeTestedAssumptions(results);
  const sections = {
    Scenario: describeScenarios(results),
    ...describeAllGrounds(checks),
    "Marked *": tested === null ? [] : [tested],
  };

  const filled = Object.entries(sections).filter(([, texts]) => texts.length > 0);
  return (
    <dl class="definitions bounds">
      {filled.map(([label, texts]) => (
        <>
          <dt>{label}</dt>
          <dd>
            {texts.map((text) => (
              <div>
                <Prose text={text} />
              </div>
            ))}
          </dd>
        </>
      ))}
    </dl>
  );
}

function describeScenarios(results: readonly TaskResult[]): string[] {
  const scenarios = compact(results.map(({ task }) => task))
    .filter(({ kind }) => kind === "scenario" || kind === "latency")
    .map(({ scenarioSettings }) => scenarioSettings);

  // A scenario with its own initial state may have inherited a description that no longer fits.
  const builtIn = scenarios.filter(({ cluster }) => cluster === undefined);
  return uniq(builtIn.map(({ name, description }) => `${name}: ${description}`));
}
