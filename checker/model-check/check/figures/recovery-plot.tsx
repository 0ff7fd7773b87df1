/**
 * Plots the simulated recovery times in the HTML report, with one curve per row of the check. A
 * curve shows, for each duration, the probability that an outage lasts longer than that.
 */

import { chunk, range, sumBy, uniq } from "es-toolkit";
import type { ComponentProps } from "preact";

import {
  tailEndRuns,
  type RecoveryTimeEstimate,
} from "#checker/core/findings/recovery-estimate.ts";
import { maxCurves, TailPlot, type Curve } from "#traces/render/html/tail-plot.tsx";
import { formatDuration } from "#traces/util/format.ts";

interface RecoveryPlotProps extends Pick<ComponentProps<typeof TailPlot>, "mark"> {
  readonly rows: readonly { label: string; recovery?: RecoveryTimeEstimate | undefined }[];
}

/**
 * Builds one curve: the probability of a longer outage at each tick, for as long as enough
 * simulated runs remain.
 */
export function buildCurve(label: string, estimate: RecoveryTimeEstimate): Curve {
  const { distribution, tickMs, unrecovered, horizonMs, tailEnd } = estimate;
  if (unrecovered.value > 0)
    label += ` (${distribution[0] ? "some" : "all"} runs were given up after ${formatDuration(horizonMs)})`;
  else if (tailEnd === undefined) label += ` (fewer than ${tailEndRuns} runs had an outage)`;
  if (tailEnd === undefined) return { label, points: [] };
  const points = range(Math.ceil(tailEnd.ms / tickMs)).map((tick) => {
    const later = sumBy(distribution, ([ticks, share]) => (ticks > tick ? share : 0));
    return [tick * tickMs, later + unrecovered.value] as const;
  });
  return { label, points: [...points, [tailEnd.ms, tailEnd.chance]] };
}

export function RecoveryPlot({ rows, mark }: RecoveryPlotProps) {
  const curves = rows.flatMap(({ label, recovery }) =>
    recovery ? buildCurve(label, recovery) : [],
  );
  if (curves.length === 0) return null;
  const latencies = uniq(rows.flatMap(({ recovery }) => recovery?.latencyMs ?? []));
  return (
    <section class="recovery">
      <h2>The chance that the outage lasts longer than…</h2>
      {chunk(curves, maxCurves).map((some) => (
        <TailPlot curves={some} mark={mark} />
      ))}
      <p class="bounds">
        A curve ends where only {tailEndRuns} simulated runs are left, so longer outages are not
        ruled out.{" "}
        {latencies.length > 0
          ? `Messages take about ${latencies.join(" or ")} ms. Votes can therefore split, and a run can need more rounds than the worst case with zero message delay.`
          : "The outage is the total time in which no leader can commit."}
      </p>
    </section>
  );
}
