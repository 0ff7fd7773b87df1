/**
 * Renders the results of a check as an HTML report. It has the same headline, table and notes as
 * the terminal output. It adds a plot of recovery times, a picture of the state space, and the
 * bounds of every search. A cell with a counterexample links to the page of its trace.
 */

import { compact, partition } from "es-toolkit";

import type { Verdict } from "#checker/verdict/result.ts";
import { OutageTable } from "#checker/model-check/check/figures/outage-table.tsx";
import { RecoveryPlot } from "#checker/model-check/check/figures/recovery-plot.tsx";
import { StateSpaces } from "#checker/model-check/check/figures/state-spaces.tsx";
import type { Row } from "#checker/model-check/check/result.ts";
import {
  decideOverallVerdict,
  findPrimaryFailure,
} from "#checker/model-check/check/primary-failure.ts";
import type { StateSpace } from "#checker/core/findings/state-space.ts";
import type { Trace } from "#traces/format/documents.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";
import { renderDocument } from "#traces/render/html/page.tsx";
import { stateHeadline, formatRowHeadline } from "./headline.ts";
import { describeExtent, describeMeasurements, findComparison } from "./comparison.ts";
import { contrastRows } from "./differences.ts";
import { buildOutageReport } from "./outages.ts";
import {
  describeScenarioBounds,
  explainAssumptionMarker,
  introduceDefaultScenario,
  listDetails,
  listNotes,
  recommendDefaultCheck,
} from "./remarks.ts";
import { listSearchLines } from "./search-lines.ts";
import { coversOneScenario, describeCell, tabulate } from "./table.ts";

/** The file name of each trace that has a page. */
type Pages = ReadonlyMap<Trace, string>;

export async function renderResultPage(rows: readonly Row[], pages: Pages): Promise<string> {
  const { answer, text: headline } = stateHeadline(rows);
  const title = answer === undefined ? headline : `${answer.toUpperCase()} · ${headline}`;
  const figures = rows.map((row) => ({
    label: row.request.label,
    recovery: row.results.find(({ recovery }) => recovery)?.recovery,
    stateSpace: linkLoops(row, pages),
  }));
  const outages = buildOutageReport(rows);
  const remarks = compact([
    tabulate(rows).titles.length > 0 && introduceDefaultScenario(rows),
    ...contrastRows(rows),
    ...rows.flatMap(listNotes),
    rows.length > 1 && recommendDefaultCheck(rows),
    explainAssumptionMarker(rows.flatMap(({ results }) => results)),
  ]);

  return await renderDocument(
    title,
    <main class="report">
      <h1>
        <Prose text={title} />
      </h1>
      <div class="beside">
        <section>
          {rows.length > 1 && <Suites rows={rows} pages={pages} />}
          {outages === null ? (
            <>
              <Table rows={rows} pages={pages} />
              <p class="bounds">
                <Prose text={describeScenarioBounds(rows).join(" ")} />
              </p>
            </>
          ) : (
            <OutageTable report={outages} />
          )}
          {rows.length === 1 && <SearchLines row={rows[0]!} />}
          {remarks.map((text) => (
            <p class="bounds">
              <Prose text={text} />
            </p>
          ))}
        </section>
        <RecoveryPlot rows={figures} />
      </div>
      {rows.map((row) => (
        <Differences row={row} pages={pages} />
      ))}
      <StateSpaces rows={figures} />
      <Details rows={rows} />
    </main>,
  );
}

/** Returns the picture of a row's states, in which each loop names the page of its counterexample. */
function linkLoops({ results }: Row, pages: Pages): StateSpace | undefined {
  const { picture, verdict } = results.find((result) => result.picture) ?? {};
  if (picture === undefined) return undefined;
  // Drop a picture that disagrees with the verdict, so that it never claims more than the table.
  if (verdict !== (picture.loopTraces.length === 0 ? "holds" : "violated")) return undefined;
  const loops = picture.stateSpace.loops.map((loop, i) => ({
    ...loop,
    html: pages.get(picture.loopTraces[i]!)!,
  }));
  return { ...picture.stateSpace, loops };
}

const cellClasses: Partial<Record<Verdict, string>> = {
  holds: "pass",
  violated: "fail",
  unknown: "unknown",
};

/** Explains the numbers in a column, by the column's title. */
const legends: Readonly<Record<string, string>> = { RecoveryTime: "mean / 99%" };

/** Returns the label that a cell shows on a phone, where the table's head is hidden. */
const labelCell = (title: string): string =>
  title in legends ? `${title} (${legends[title]})` : title;

function Table({ rows, pages }: { readonly rows: readonly Row[]; readonly pages: Pages }) {
  const { titles, rows: lines } = tabulate(rows);
  if (titles.length === 0) return null;
  return (
    <table class="verdicts by-property">
      <thead>
        <tr>
          <th scope="col">Variant</th>
          {titles.map((title) => (
            <th scope="col">
              <Prose text={title.replaceAll(/(?<=[a-z])(?=[A-Z])/g, " ")} />
              {title in legends && <div class="bounds">{legends[title]}</div>}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {lines.map(({ label, cells }) => (
          <tr>
            <th scope="row">
              <Prose text={label} />
            </th>
            {cells.map((result, i) => {
              const text = result ? describeCell(result) : "-";
              const page = result?.trace && pages.get(result.trace);
              return (
                <td
                  data-title={labelCell(titles[i]!)}
                  class={result && cellClasses[result.verdict]}
                >
                  {page ? <a href={page}>{text}</a> : text}
                </td>
              );
            })}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** Renders the verdict of each row that has run the suite, with a line for each kind of search. */
function Suites({ rows, pages }: { readonly rows: readonly Row[]; readonly pages: Pages }) {
  if (rows.every(coversOneScenario)) return null;
  const hasVerdicts = stateHeadline(rows).answer !== undefined;
  return (
    <>
      {rows.map((row) => {
        const trace = findPrimaryFailure(row)?.trace;
        const page = trace && pages.get(trace);
        return (
          <>
            <p>
              {hasVerdicts && <strong>{decideOverallVerdict(row).toUpperCase()}</strong>}
              {hasVerdicts && " · "}
              <Prose text={formatRowHeadline(row)} /> {page && <a href={page}>Counterexample</a>}
            </p>
            <SearchLines row={row} />
          </>
        );
      })}
    </>
  );
}

function SearchLines({ row }: { readonly row: Row }) {
  return (
    <dl class="definitions">
      {listSearchLines(row).map(({ title, status, text }) => (
        <>
          <dt>{title}</dt>
          <dd>
            <strong>{status}</strong>
            {status && text && " · "}
            <Prose text={text} />
          </dd>
        </>
      ))}
    </dl>
  );
}

/**
 * Renders a table of the cases in which a variant differs from its base. The largest regression
 * comes first.
 */
function Differences({ row, pages }: { readonly row: Row; readonly pages: Pages }) {
  const { comparison, trace, bounds } = findComparison(row) ?? {};
  if (comparison === undefined || comparison.differences.length === 0) return null;
  const ranked = partition(comparison.differences, ({ direction }) => direction === "worse").flat();
  const byCase = Map.groupBy(
    ranked,
    ({ description, members }) => `If ${description} (${members} members)`,
  );
  const page = trace && pages.get(trace);
  return (
    <section>
      <h2>
        <Prose text={`${row.request.label} beside ${row.request.variant.base!.name}`} />
      </h2>
      <p class="bounds">
        {describeExtent(comparison)}. The figures are simulated means, with a latency of{" "}
        {bounds!.latencyMs} ms. A difference is not repeated for other sizes of the cluster, unless
        it is twice as large there. {page && <a href={page}>A run with the largest loss</a>}
      </p>
      <table class="verdicts by-case">
        <tbody>
          {[...byCase].map(([description, differences]) => (
            <tr>
              <th scope="row">{description}</th>
              <td>
                {differences.map((each) => (
                  <div>
                    <span class={each.direction === "worse" ? "unknown" : "pass"}>
                      {each.direction}
                    </span>{" "}
                    · {describeMeasurements(each)}{" "}
                    <span class="bounds">
                      ({each.differingRuns} of {each.runs} runs)
                    </span>
                  </div>
                ))}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

function Details({ rows }: { readonly rows: readonly Row[] }) {
  return (
    <details>
      <summary>All searches and their bounds</summary>
      {rows.flatMap(listDetails).map(({ title, items }) => (
        <>
          <p>
            <Prose text={title} />
          </p>
          <ul class="bounds">
            {items.map((text) => (
              <li>
                <Prose text={text} />
              </li>
            ))}
          </ul>
        </>
      ))}
    </details>
  );
}
