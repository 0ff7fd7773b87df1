/**
 * Renders the table of a simulated timeline in the HTML report. Its text comes from
 * report/outages.ts.
 */

import type { OutageReport } from "#checker/model-check/check/report/outages.ts";
import { Prose } from "#traces/render/html/page-helpers.tsx";

export function OutageTable({ report }: { readonly report: OutageReport }) {
  const titles = report.titles.map((lines) => lines.join(" ").trim());
  return (
    <>
      <table class="verdicts by-property">
        <thead>
          <tr>
            {report.titles.map(([upper, lower]) => (
              <th scope="col">
                <div>{upper}</div> {lower}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {report.cells.map((cells) => (
            <tr>
              {cells.map((text, i) => (
                <td data-title={titles[i]}>{text}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      <p class="bounds">
        <Prose text={report.remarks.join(" ")} />
      </p>
    </>
  );
}
