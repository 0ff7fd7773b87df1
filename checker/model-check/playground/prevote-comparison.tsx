/**
 * Compares how long a cluster takes to get a stable leader with and without PreVote.
 *
 * One run proves little, because election timeouts are random. So we continue the reader's branch 100 times
 * in each variant, with the same seeds, and plot both distributions. The reader can then play the slowest run.
 */

import { compact, delay, differenceBy, sortBy } from "es-toolkit";
import { useLayoutEffect, useState } from "preact/hooks";

import { Prose } from "#traces/render/html/page-helpers.tsx";
import { TailPlot, type Curve } from "#traces/render/html/tail-plot.tsx";
import { formatDuration } from "#traces/util/format.ts";
import { extendBranch, getTip, listViolations, type Branch } from "./branch.ts";
import { describeMoveFailure, moveAtEnd, type Position } from "./moves.ts";
import { choosePreVoteMove } from "./prevote-toggle.ts";
import { followedTimeouts, horizonTimeouts, quorumTimeouts, runUntilStable } from "./runs.ts";

const runCount = 100;

interface Run {
  readonly seed: number;
  readonly recoveryMs: number;
  /** An invariant that the run violates, and the branch did not. */
  readonly violated: string | undefined;
}

interface PreVoteComparisonProps {
  readonly start: Position;
  /** Shows the run with this seed. */
  readonly onPick: (start: Position, seed: number) => void;
  /** Whether the reader asked for the comparison. It then shows a run at once, and can be closed. */
  readonly isRequested: boolean;
  readonly onClose: () => void;
}

/** Returns the runs, fastest first. It pauses between them, so that the page stays responsive. */
async function sampleRuns(branch: Branch): Promise<Run[]> {
  const known = listViolations(branch);
  const runs: Run[] = [];
  for (let seed = 0; seed < runCount; seed += 1) {
    if (seed % 4 === 0) await delay(0);
    const { steps, recoveryMs } = runUntilStable(branch, seed);
    const found = listViolations(extendBranch(branch, steps));
    const [violation] = differenceBy(found, known, ({ claim }) => claim.property);
    runs.push({ seed, recoveryMs, violated: violation?.claim.property });
  }
  return sortBy(runs, ["recoveryMs"]);
}

const formatTime = (ms: number): string =>
  (ms === 0 ? "0 s" : formatDuration(ms)).replace(" ", "\u00a0");

const listTimes = (runs: readonly Run[]): number[] =>
  runs.map(({ recoveryMs }) => recoveryMs).filter(Number.isFinite);

function describeRuns(runs: readonly Run[]): string {
  const times = listTimes(runs);
  const ranks = {
    median: runCount / 2,
    "9 in 10 within": 0.9 * runCount,
    longest: runCount,
  };
  const quantiles = Object.entries(ranks)
    .filter(([, rank]) => rank <= times.length)
    .map(([name, rank]) => `${name} ${formatTime(times[rank - 1]!)}`);
  const distribution =
    times[runCount - 1] === 0 ? "a leader is stable at once" : quantiles.join(", ");
  const unsafe = runs.filter(({ violated }) => violated !== undefined);
  return compact([
    times.length > 0 && `${distribution}. `,
    times.length < runCount &&
      `${runCount - times.length} of ${runCount} runs end without a stable leader. `,
    unsafe.length > 0 && `An invariant is violated in ${unsafe.length} of ${runCount} runs. `,
  ]).join("");
}

/** Returns a run that violates an invariant, or else the longest, unless none takes any time. */
const findExample = (runs: readonly Run[]): Run | undefined =>
  runs.find(({ violated }) => violated) ?? runs.findLast(({ recoveryMs }) => recoveryMs > 0);

/** The runs from one position, fastest first. */
interface Sample {
  readonly from: Position;
  readonly runs: readonly Run[];
}

/** Samples the runs from a position, and then those with PreVote switched. */
async function sampleBoth(start: Position): Promise<[Sample, Sample]> {
  const current = { from: start, runs: await sampleRuns(start.branch) };
  const switched = moveAtEnd(start, ...choosePreVoteMove(start.branch));
  return [current, { from: switched, runs: await sampleRuns(switched.branch) }];
}

/** Samples in the background whenever `start` changes, and then calls `onDone` with the runs of the current variant. */
function useSamples(start: Position, onDone: (current: Sample) => void) {
  const [result, setResult] = useState({ samples: [] as Sample[], status: "" });
  useLayoutEffect(() => {
    let isCurrent = true;
    setResult({ samples: [], status: "Running…" });
    sampleBoth(start)
      .then((samples) => {
        if (!isCurrent) return;
        const hasElection = samples.some(({ runs }) => findExample(runs));
        const status = hasElection ? "" : "Crash the leader first, to compare elections.";
        setResult({ samples, status });
        onDone(samples[0]);
      })
      .catch((error: unknown) =>
        setResult((old) => ({ ...old, status: describeMoveFailure(error) })),
      );
    return () => void (isCurrent = false);
  }, [start]);
  return result;
}

export function PreVoteComparison({ start, isRequested, onPick, onClose }: PreVoteComparisonProps) {
  const { samples, status } = useSamples(start, ({ runs }) => {
    if (!isRequested) return;
    const example = findExample(runs);
    if (example) onPick(start, example.seed);
    // On a phone, the panel is below the diagram.
    document.querySelector(".spread")!.scrollIntoView({ block: "nearest" });
  });
  const longest = Math.max(...samples.flatMap(({ runs }) => listTimes(runs)));
  return (
    <section class="spread" aria-label="Comparison" aria-live="polite">
      <p
        title={`A leader is stable once all in its reach have followed it for ${followedTimeouts} election timeouts, or it has kept a quorum for ${quorumTimeouts}.`}
      >
        {`Time to a stable leader in a sample of ${runCount} random runs each, with zero message delay and no new fault, for up to ${horizonTimeouts} election timeouts. ${status}`}
        {isRequested && <button onClick={onClose}>Close</button>}
      </p>
      {samples.map(({ from, runs }, i) => {
        const example = findExample(runs);
        return (
          <div key={i}>
            <b>
              <Prose text={`${getTip(from.branch).setup.variant.name}: `} />
            </b>
            {describeRuns(runs)}
            {example && (
              <button onClick={() => onPick(from, example.seed)}>
                {`Show ${example.violated ?? "the longest"}`}
              </button>
            )}
          </div>
        );
      })}
      {longest > 0 && (
        <figure>
          <figcaption>The chance that it takes longer than…</figcaption>
          <TailPlot curves={samples.map(buildCurve)} />
        </figure>
      )}
    </section>
  );
}

/** Returns the share of the runs that last at least as long as each one that recovered. */
function buildCurve({ from, runs }: Sample): Curve {
  const points = listTimes(runs).map((ms, i) => [ms, (runCount - i) / runCount] as const);
  return { label: getTip(from.branch).setup.variant.name, points: [[0, 1], ...points] };
}
