/** Runs on from a branch many times, and shows the spread of the recovery times. */

import { delay, differenceBy, range, sortBy } from "es-toolkit";
import { useLayoutEffect, useState } from "preact/hooks";

import { memoizeByObject } from "../../../model/memoize.ts";
import { Prose } from "../../../traces/render/html/page-helpers.tsx";
import { formatDuration } from "../../../traces/util/format.ts";
import { extendBranch, getTip, listViolations, type Branch } from "./branch.ts";
import { followedTimeouts, horizonTimeouts, quorumTimeouts, runUntilStable } from "./runs.ts";

export const runCount = 100;

interface Run {
  readonly seed: number;
  readonly recoveryMs: number;
  /** An invariant that the run violates, and the branch did not. */
  readonly violated: string | undefined;
}

interface SpreadProps {
  readonly branch: Branch;
  readonly onPick: (seed: number) => void;
  readonly onError: (error: unknown) => void;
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

const formatTime = (ms: number): string => (ms === 0 ? "0 s" : formatDuration(ms));

const listTimes = (runs: readonly Run[]): number[] =>
  runs.map(({ recoveryMs }) => recoveryMs).filter(Number.isFinite);

function describeRuns(runs: readonly Run[]): string {
  const times = listTimes(runs);
  const ranks = {
    shortest: 1,
    median: runCount / 2,
    "9 in 10 within": 0.9 * runCount,
    longest: runCount,
  };
  const quantiles = Object.entries(ranks)
    .filter(([, rank]) => rank <= times.length)
    .map(([name, rank]) => `${name} ${formatTime(times[rank - 1]!)}`);
  const spread = times[runCount - 1] === 0 ? "0 s in every run" : quantiles.join(", ");
  const unsafe = runs.filter(({ violated }) => violated !== undefined);
  return [
    times.length > 0 && `Time to a stable leader: ${spread}. `,
    times.length < runCount &&
      `${runCount - times.length} of ${runCount} runs end without a stable leader. `,
    unsafe.length > 0 && `An invariant is violated in ${unsafe.length} of ${runCount} runs. `,
  ]
    .filter(Boolean)
    .join("");
}

/** Returns the samples that were begun from a state, by variant, so that they can be compared. */
const getSamples = memoizeByObject<object, Map<string, Promise<Run[]>>>(() => new Map());

export function Spread({ branch, onPick, onError }: SpreadProps) {
  const [samples, setSamples] = useState<ReadonlyMap<string, readonly Run[]>>(new Map());
  const variant = getTip(branch).setup.variant.name;
  // A key that is typed meanwhile acts at once. The sample goes on, so that a later one can compare.
  useLayoutEffect(() => {
    const begun = getSamples(branch.steps.at(-1) ?? branch.stages[0]!);
    const own = sampleRuns(branch);
    begun.set(variant, own);
    own.catch(() => begun.delete(variant));
    Promise.all([...begun].map(async ([name, sample]) => [name, await sample] as const)).then(
      (entries) => setSamples(new Map(entries)),
      onError,
    );
  }, [branch]);
  const runs = samples.get(variant);
  if (runs === undefined) return <p>Running…</p>;
  const times = listTimes(runs);
  const longest = Math.max(...[...samples.values()].flatMap(listTimes));
  const example = runs.find(({ violated }) => violated !== undefined) ?? runs.at(-1)!;
  return (
    <div class="spread">
      {describeRuns(runs)}
      <button onClick={() => onPick(example.seed)}>
        {example.violated ? `Show ${example.violated}` : "Show the longest"}
      </button>
      {times.some((ms) => ms > 0) && <Histogram {...{ times, longest }} />}
      {[...samples].map(
        ([name, other]) =>
          other !== runs && (
            <p key={name}>
              <Prose text={`Compare ${name}. ${describeRuns(other)}`} />
            </p>
          ),
      )}
      <p class="muted">
        {`A sample, with instant messages and no new fault, for up to ${horizonTimeouts} election timeouts. A leader is stable once all in its reach have followed it for ${followedTimeouts} timeouts, or it has kept a quorum for ${quorumTimeouts}.`}
      </p>
    </div>
  );
}

function Histogram({ times, longest }: { readonly times: number[]; readonly longest: number }) {
  const bins = 20;
  const findBin = (ms: number): number => Math.min(bins - 1, Math.floor((bins * ms) / longest));
  const counts = range(bins).map((bin) => times.filter((ms) => findBin(ms) === bin).length);
  return (
    <div class="histogram" aria-hidden="true">
      <span>0 s</span>
      {counts.map((count, bin) => (
        <i
          key={bin}
          title={`${count} of ${runCount}`}
          style={{ height: `${(100 * count) / Math.max(...counts)}%` }}
        />
      ))}
      <span>{formatTime(longest)}</span>
    </div>
  );
}
