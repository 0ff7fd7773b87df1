/**
 * Renders statements for the HTML report. A statement that cites log lines is a `<details>` element, so
 * that a click shows the text of those lines.
 */

import { useContext } from "preact/hooks";

import { formatCitation } from "#checker/analysis/incident/wording/statement.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";
import type { Statement } from "#checker/analysis/incident/schema.ts";
import { LineFormatterContext } from "./cited-lines.ts";

interface StatementsProps {
  readonly heading?: string;
  readonly statements: readonly Statement[];
  readonly files: readonly string[];
}

/** Without any statement, the heading is omitted too. */
export function Statements({ heading, statements, files }: StatementsProps) {
  if (statements.length === 0) return null;
  return (
    <>
      {heading !== undefined && <h2>{heading}</h2>}
      {statements.map((statement, i) => (
        <Cited key={i} statement={statement} files={files} />
      ))}
    </>
  );
}

/** A click on a statement unfolds its lines. */
export function Cited({ statement, files }: { statement: Statement; files: readonly string[] }) {
  const { text, lines } = statement;
  const formatLine = useContext(LineFormatterContext);
  if (lines.length === 0)
    return (
      <div class="statement">
        <Prose text={text} />
      </div>
    );
  return (
    <details class="statement">
      <summary>
        <Prose text={text} /> <span class="location">{formatCitation(statement, files)}</span>
      </summary>
      <pre>{lines.map((each, i) => [<Prose key={i} text={formatLine(each)} />, "\n"])}</pre>
    </details>
  );
}

export const TableHead = ({ titles }: { titles: readonly string[] }) => (
  <thead>
    <tr>
      {titles.map((text) => (
        <th key={text} scope="col">
          {text}
        </th>
      ))}
    </tr>
  </thead>
);
