/** Draws the operations of a client history as a timeline with one row per process. */

import type {
  ClientOperation,
  LinearizabilityResult,
  LinearizabilityViolation,
} from "#checker/analysis/jepsen/schema.ts";
import type { ClientHistory } from "#checker/analysis/jepsen/client-history.ts";
import type { NemesisEvent } from "#checker/analysis/jepsen/pairing.ts";
import {
  abbreviate,
  describeViolation,
  formatClientOperation,
  formatHistorySize,
  formatHistoryVerdict,
  formatInvolvedRow,
  involvedColumns,
  listHistoryNotes,
  maxShownViolations,
} from "./linearizability.ts";
import { TimeAxisView, toCssPercent } from "#traces/render/html/chart.tsx";
import { escapeInvisibleCharacters } from "#traces/render/html/page-data.ts";
import { renderDocument } from "#traces/render/html/page.tsx";

/** The number of operations that are drawn for a history without a violation. */
const maxOverviewOperations = 200;
/** The number of earlier operations that are drawn beside those involved in a violation. */
const contextOperations = 5;
const maxNemesisEvents = 20;
const minEventWidthPx = 36;

/** Renders the HTML timeline of a client history, around its violations if it has any. */
export function renderClientHistoryPage(history: ClientHistory, result: LinearizabilityResult) {
  const { operations } = history;
  const overview = operations.slice(0, maxOverviewOperations);
  return renderDocument(
    formatHistoryVerdict(result),
    <main class="report">
      <h1>{escapeInvisibleCharacters(formatHistoryVerdict(result))}</h1>
      <p class="subtitle">{formatHistorySize(result)}.</p>
      {listHistoryNotes(result).map((note) => (
        <p key={note} class="muted">
          Note: {note}.
        </p>
      ))}
      {result.violations.slice(0, maxShownViolations).map((each) => drawViolation(history, each))}
      {result.violations.length === 0 && overview.length > 0 && (
        <section>
          <h2>{overview.length < operations.length && `First ${overview.length} `}operations</h2>
          {drawChart(history, overview, null)}
        </section>
      )}
    </main>,
  );
}

function drawViolation(history: ClientHistory, violation: LinearizabilityViolation) {
  const { operation, involved } = violation;
  const context = history.operations
    .filter(({ key, invokedAt }) => key === operation.key && invokedAt < operation.completedAt!)
    .filter((other) => !involved.includes(other))
    .slice(-contextOperations);
  const operations = [...involved, ...context].sort((a, b) => a.invokedAt - b.invokedAt);
  return (
    <section>
      <h2>Violation</h2>
      <p class="warning">{describeViolation(violation)}</p>
      {drawChart(history, operations, violation)}
      <table>
        <caption>The operations involved</caption>
        <tr>
          {involvedColumns.map((title) => (
            <th key={title}>{title}</th>
          ))}
        </tr>
        {involved.map((other) => (
          <tr key={other.invokedAt}>
            {formatInvolvedRow(other, violation).map((cell, i) => (
              <td key={i}>{cell}</td>
            ))}
          </tr>
        ))}
      </table>
    </section>
  );
}

/** Spaces the events evenly, because only their order matters for linearizability. */
function drawChart(
  history: ClientHistory,
  operations: readonly ClientOperation[],
  violation: LinearizabilityViolation | null,
) {
  const lineAt = new Map<number, number>();
  for (const { invokedAt, completedAt, line, completionLine } of operations) {
    lineAt.set(invokedAt, line);
    if (completedAt !== null) lineAt.set(completedAt, completionLine!);
  }
  const isWhole = operations.length === history.operations.length;
  const last = isWhole ? Infinity : Math.max(...lineAt.keys());
  const faults = selectNemesisEvents(history.nemesis, Math.min(...lineAt.keys()), last);
  for (const { at, line } of faults) lineAt.set(at, line);
  const events = [...lineAt.keys()].sort((a, b) => a - b);
  const positionOf = (at: number): number => (events.indexOf(at) + 0.5) / events.length;
  const labels = events.map((at) => ({ position: positionOf(at), label: String(lineAt.get(at)) }));
  const processes = [...new Set(operations.map(({ process }) => process))];
  processes.sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  const hasKeys = new Set(operations.map(({ key }) => key)).size > 1;
  const digits = Math.max(...labels.map(({ label }) => label.length));
  const minWidth = events.length * Math.max(minEventWidthPx, 8 * digits);

  const drawBar = (className: string, from: number, to: number, label: string, title: string) => (
    <b
      key={from}
      class={`bar operation ${className}`}
      style={{ left: toCssPercent(from), width: toCssPercent(to - from) }}
      title={title}
    >
      {label}
    </b>
  );
  // A bar extends a little beyond both of its events, but never as far as a neighboring bar.
  const overhang = 0.45 / events.length;
  const drawOperation = (operation: ClientOperation) => {
    const { invokedAt, completedAt, outcome, key, line } = operation;
    let className: string = outcome;
    if (operation === violation?.operation) className = "impossible";
    else if (violation?.involved.includes(operation) === false) className += " context";
    const prefix = hasKeys ? `${abbreviate(key ?? "nil")}: ` : "";
    const label = prefix + formatClientOperation(operation);
    const to = completedAt === null ? 1 : positionOf(completedAt) + overhang;
    const title = `${label} (${outcome}, line ${line})`;
    return drawBar(className, positionOf(invokedAt) - overhang, to, label, title);
  };
  const drawFault = ({ at, text }: NemesisEvent, i: number) => {
    const next = faults[i + 1];
    const to = next === undefined ? 1 : positionOf(next.at) - overhang;
    return drawBar("fault", positionOf(at) - overhang, to, abbreviate(text), abbreviate(text));
  };
  return (
    <figure class="comparison operations">
      <div class="chart">
        <div class="chart-names">
          {processes.map((process) => (
            <span key={process}>process {abbreviate(process)}</span>
          ))}
          {faults.length > 0 && <span>nemesis</span>}
          <span>line</span>
        </div>
        <div class={violation === null ? "table-scroll" : "table-scroll from-end"} tabIndex={0}>
          <div class="chart-lanes" style={{ minWidth: `${minWidth}px` }}>
            {processes.map((name) => (
              <div key={name} class="strip">
                {operations.filter(({ process }) => process === name).map(drawOperation)}
              </div>
            ))}
            {faults.length > 0 && <div class="strip">{faults.map(drawFault)}</div>}
            <TimeAxisView labels={labels} />
          </div>
        </div>
      </div>
      <figcaption>
        Each bar runs from an invocation to its completion; only the order is to scale. A failed
        operation is struck out. A dashed one (info) may take effect at any later time, or never.
        {violation !== null &&
          " The red one cannot be linearized. Gray ones are context, and other operations are omitted."}
      </figcaption>
    </figure>
  );
}

/** Selects the nemesis events between two positions, and the last one before them. */
function selectNemesisEvents(nemesis: readonly NemesisEvent[], from: number, to: number) {
  const first = nemesis.findLastIndex(({ at }) => at < from);
  return nemesis.filter(({ at }, i) => i >= first && at < to).slice(-maxNemesisEvents);
}
