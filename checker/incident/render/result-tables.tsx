/** Renders the report's tables of remedies and of experiments, and the grounds of their results. */

import { basename } from "node:path";

import { safetyProperties } from "#checker/core/properties/properties.ts";
import type { CheckedRow, IncidentImprovement, RemedyRow } from "#checker/reports/incident.ts";
import { CommandBlock, Prose } from "#traces/render/html/page-helpers.tsx";
import { TableHead } from "./report-parts.tsx";

/** Shows the table of remedies, and what was checked and assumed. */
export function Remedies({ improvement }: { improvement: IncidentImprovement }) {
  const { command, rows, checked, assumed, undecided } = improvement;
  const grounds =
    checked.length > 0 ? [`Checked: ${checked.join(" ")}`, `Assumed: ${assumed}`] : [];
  if (undecided !== undefined) grounds.push(undecided);
  return (
    <section>
      {rows.length > 0 && <ResultTable heading="What would have helped" rows={rows} />}
      {grounds.map((text) => (
        <p key={text} class="bounds">
          <Prose text={text} />
        </p>
      ))}
      {command !== undefined && <CommandBlock command={command} />}
      {rows.length > 0 && <InvariantDefinitions />}
    </section>
  );
}

const InvariantDefinitions = () => (
  <details class="bounds">
    <summary>{`The ${safetyProperties.length} invariants`}</summary>
    <dl class="definitions">
      {safetyProperties.map(({ name, description }) => [
        <dt key={name}>{name}</dt>,
        <dd key={description}>{description}</dd>,
      ])}
    </dl>
  </details>
);

/** An experiment, or a remedy with its further fields. */
type TableRow = CheckedRow & Partial<Omit<RemedyRow, "id">>;

export function ResultTable({ heading, rows }: { heading: string; rows: readonly TableRow[] }) {
  const hasTimes = rows.some(({ mean }) => mean !== undefined);
  const timeTitles = hasTimes ? ["Mean outage", "99% within"] : [];
  return (
    <table class="verdicts">
      <TableHead titles={[heading, "Worst case", ...timeTitles, "Check"]} />
      <tbody>
        {rows.map((row) => (
          <tr key={row.id}>
            <RowLabel row={row} />
            <WorstCase row={row} />
            {hasTimes && <td class={row.mean?.status}>{row.mean?.text}</td>}
            {hasTimes && <td class={row.p99?.status}>{row.p99?.text}</td>}
            <VerifyingCommand row={row} />
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function RowLabel({ row: { id, label, needs = [], risk } }: { row: TableRow }) {
  // The label of an upgrade already names the release, which is all that it needs.
  const showsNeeds = needs.length > 0 && id !== "upgrade";
  return (
    <th scope="row">
      <Prose text={label} />{" "}
      {showsNeeds && (
        <code>
          <Prose text={needs.join(" ")} />
        </code>
      )}
      {risk && <div class="bounds">{`Risk: ${risk}.`}</div>}
    </th>
  );
}

/** A livelock links to the page of its counterexample. */
function WorstCase({ row: { worstCase, trace } }: { row: TableRow }) {
  const page = trace && basename(trace).replace(".trace.json", ".html");
  return (
    <td class={worstCase.status}>{page ? <a href={page}>{worstCase.text}</a> : worstCase.text}</td>
  );
}

/** Every row of a saved report has a command. A popover shows it without JavaScript. */
function VerifyingCommand({ row: { id, details, command } }: { row: TableRow }) {
  return (
    <td>
      <button popovertarget={`command-${id}`}>command</button>
      <p id={`command-${id}`} popover="auto">
        {details} This command verifies the row:
        <CommandBlock command={command!} />
      </p>
    </td>
  );
}
