/** Renders the table "What would have helped" beside its plot, and the pictures of its state spaces. */

import { RecoveryPlot } from "#checker/model-check/check/figures/recovery-plot.tsx";
import { StateSpaces } from "#checker/model-check/check/figures/state-spaces.tsx";
import type { MitigationRow } from "#checker/analysis/incident/schema.ts";
import type { CheckedMitigation, Incident } from "#checker/analysis/incident/types.ts";
import type { Phase } from "#checker/analysis/incident/wording/phases.ts";
import { CommandBlock } from "#traces/render/html/page-helpers.tsx";
import { quoteForShell } from "#traces/util/shell.ts";
import { TableHead } from "./parts.tsx";
import { fileNames, nameLivelock, traceNames } from "./traces.ts";

/** `directory` is null if the page is saved alone. */
export function Mitigations({
  incident,
  directory,
}: {
  incident: Incident;
  directory: string | null;
}) {
  const { report, mitigations } = incident;
  if (report.remedies === null) return null;
  const { rows, safety, chance, warning, checked, assumed } = report.remedies;
  const { length } = report.outages[report.explained!]!;
  const mark = length?.isExact
    ? { ms: length.ms, label: `this outage: ${length.text}` }
    : undefined;
  return (
    <div class="beside">
      <section>
        <table class="verdicts">
          <TableHead
            titles={["What would have helped", "Worst case", "Mean outage", "99th percentile"]}
          />
          <tbody>{rows.map((row) => renderRow(row, directory !== null))}</tbody>
        </table>
        {directory !== null && rows.some(({ verdict }) => verdict === "violated") && (
          <p>Click on a livelock to step through its counterexample.</p>
        )}
        {warning !== null && <p>{warning}</p>}
        {chance !== null && <p>{chance}</p>}
        {safety === "violated" && directory !== null && (
          <a href={`${traceNames.unsafe}.html`}>Counterexample: the safety violation</a>
        )}
        <p class="bounds">{`Checked: ${checked.join(" ")}`}</p>
        <p class="bounds">{`Assumed: ${assumed.join(" ")}`}</p>
        {directory !== null && (
          <p>
            For checks of your own, the state at the start of the outage is{" "}
            <a href={fileNames.scenario}>saved as a scenario</a>:
            <CommandBlock
              command={`npx quorate check ${rows[0]!.variant} --scenario ${quoteForShell(`${directory}/${fileNames.scenario}`)}`}
            />
          </p>
        )}
      </section>
      <RecoveryPlot rows={mitigations} mark={mark} />
    </div>
  );
}

const classByVerdict = { holds: "pass", violated: "fail", unknown: "unknown" };

/** A livelock links to the page of its counterexample. */
const renderRow = (
  { id, label, verdict, worstCase, mean, p99 }: MitigationRow,
  hasLinks: boolean,
) => (
  <tr key={id}>
    <th scope="row">{label}</th>
    <td class={classByVerdict[verdict]}>
      {verdict === "violated" && hasLinks ? (
        <a href={`${nameLivelock(id, 0)}.html`}>{worstCase}</a>
      ) : (
        worstCase
      )}
    </td>
    <td>{mean}</td>
    <td>{p99}</td>
  </tr>
);

interface StateSpacesProps {
  readonly mitigations: readonly CheckedMitigation[];
  /** The loops of the timeline keep their numbers in the pictures. */
  readonly phases: readonly Phase[];
}

export function MitigationStateSpaces({ mitigations, phases }: StateSpacesProps) {
  const rows = mitigations.flatMap(({ id, label, stableLeader: { picture } }) => {
    if (picture === undefined) return [];
    const loops = picture.stateSpace.loops.map((loop, i) => ({
      ...loop,
      html: `${nameLivelock(id, i)}.html`,
    }));
    return { label, stateSpace: { ...picture.stateSpace, loops } };
  });
  return <StateSpaces rows={rows} namedLoops={phases.flatMap(({ loop }) => loop ?? [])} />;
}
