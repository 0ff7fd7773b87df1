/** Draws each member's Raft log as a row of entries, as in Figure 8 of the Raft paper. */

import { range, uniq } from "es-toolkit";

import type { TimelineStep } from "../timeline.ts";
import { formatChange } from "../values.ts";
import { termCssClassOf } from "./icons.tsx";
import { Prose } from "./page-helpers.tsx";

/** More entries than this share one box, if they are alike in each log. */
const maxRepeatedBoxes = 3;

/** Draws the logs after a step, and marks the entries that it wrote. */
export function LogTable({ before, after }: Pick<TimelineStep, "before" | "after">) {
  const rows = [...after].flatMap(([name, { log, commit = 0 }]) =>
    log ? [{ name, log, commit, old: before.get(name)?.log ?? log }] : [],
  );
  const runs = rows.flatMap(({ log, old }) => [log.base, ...log.runs, old.base, ...old.runs]);
  const edges = runs.flatMap((run) => ("change" in run ? [run.last - 1, run.last] : [run.last]));
  const ends = uniq([0, ...edges, ...rows.map(({ commit }) => commit)]).sort((a, b) => a - b);
  const columns = ends
    .slice(1)
    .flatMap((last, i) =>
      last - ends[i]! > maxRepeatedBoxes ? [last] : range(ends[i]! + 1, last + 1),
    );
  if (rows.length === 0) return null;

  function drawEntry({ log, old, commit }: (typeof rows)[number], index: number) {
    if (index <= log.base.last)
      return (
        <td class="entry snapshot">snapshot{index === log.base.last && ` ${log.base.term}`}</td>
      );
    const [run, oldRun] = [log, old].map(({ runs }) => runs.find(({ last }) => index <= last));
    if (run === undefined) return <td />;
    const { term, last, change } = run;
    return (
      <td class={`entry ${termCssClassOf(term)}${index <= commit ? " committed" : ""}`}>
        {oldRun?.term === term ? term : <u>{term}</u>}
        {change && index === last && (
          <small>
            <Prose text={` ${formatChange(change)}`} />
          </small>
        )}
      </td>
    );
  }

  return (
    <div class="member-logs">
      <div class="table-scroll from-end" tabIndex={0} role="group" aria-label="Log of each member">
        <table class="logs">
          <tbody>
            <tr>
              <th scope="row">index</th>
              {columns.map((last, i) => (
                <th scope="col">{last - (columns[i - 1] ?? 0) > 1 ? `…${last}` : last}</th>
              ))}
              <th scope="col">commit</th>
            </tr>
            {rows.map((row) => (
              <tr key={row.name}>
                <th scope="row">
                  <Prose text={row.name} />
                </th>
                {columns.map((index) => drawEntry(row, index))}
                <td>{row.commit}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <p class="muted">Terms of entries. Solid: committed. Underlined: new.</p>
    </div>
  );
}
