/**
 * Finds the cases in which a change is worse or better than its base.
 *
 * Each case gets a few pairs of runs. If their differences lean to one side, it gets more, until chance
 * cannot explain them or they lean no longer. For example, the change has one more election in 3 of the first
 * 24 pairs, and never fewer. The case is then run until that has happened 16 times.
 */

import { attempt, mapValues, sumBy, uniq } from "es-toolkit";

import type { Limits } from "#checker/core/explore/limits.ts";
import type { CaseRunner } from "./case-runner.ts";
import { describeCase, type Shape, type BenchmarkCase } from "./cases.ts";
import { measures, type Measure } from "./figures.ts";
import { PanicError } from "./paired-run.ts";
import { tally, type Pair, type Tally } from "./tally.ts";

/** A difference that chance does not explain, with the runs that show it. */
export interface ConfirmedDifference extends Tally {
  readonly benchmarkCase: BenchmarkCase;
  readonly pairs: readonly Pair[];
}

/** A case, and its runs so far. `tried` also counts those that could not be compared. */
interface Candidate {
  readonly benchmarkCase: BenchmarkCase;
  readonly minRuns: number;
  readonly pairs: Pair[];
  /** Those of `pairs`, for each measure that counts in this case. */
  tallies: readonly Tally[];
  tried: number;
}

/** The steps of both variants together, at an effort of 1. */
const usualSteps = 1_800_000;

/** Chance reaches these scores in 1 of 400 tests, and in 1 of 16,000. */
const scores = { suggestive: 3, conclusive: 4 };

/**
 * The pairs that every case gets, by the size of its cluster. A change may single out one member, so each
 * should have each role several times. Clusters that are larger than the usual one cost too much for that.
 */
const minRuns = { usual: 24, larger: 4 };

/**
 * The base ignores a module's own input, such as an order to resign. Whatever the module does about it costs
 * time or an election that the base is spared, so only harm that outlasts the reaction counts.
 */
const lastingMeasures: readonly Measure[] = ["laterWrite", "laterRead"];

export class DifferenceSearch {
  readonly found: ConfirmedDifference[] = [];
  readonly #candidates: readonly Candidate[];
  /** The latest run, which is the one to repeat if a member of the change has panicked. */
  latest: { readonly benchmarkCase: BenchmarkCase; readonly number: number } | undefined;

  /** @param cases - Those of the usual cluster must come first. */
  constructor(
    cases: readonly BenchmarkCase[],
    private readonly runners: ReadonlyMap<Shape, readonly [changed: CaseRunner, base: CaseRunner]>,
    private readonly effort: number,
  ) {
    this.#candidates = cases.map((benchmarkCase) => {
      const isLarger = benchmarkCase.shape.members > cases[0]!.shape.members;
      const runs = isLarger ? minRuns.larger : minRuns.usual;
      return {
        benchmarkCase,
        minRuns: Math.ceil(effort * runs),
        pairs: [],
        tallies: [],
        tried: 0,
      };
    });
  }

  get steps(): number {
    return sumBy([...this.runners.values()].flat(), ({ steps }) => steps);
  }

  /** Counts the cases that have been compared, and those for which no steps were left. */
  summarize() {
    const all = this.#candidates;
    const compared = all.filter(({ pairs }) => pairs.length > 0);
    const isUndecided = (candidate: Candidate): boolean =>
      candidate.tried < candidate.minRuns ||
      this.#listSigns(candidate).some(({ score }) => score >= scores.suggestive);
    return {
      comparedSizes: uniq(compared.map(({ benchmarkCase }) => benchmarkCase.shape.members)),
      cases: compared.length,
      untriedCases: all.filter(({ tried }) => tried === 0).length,
      undecidedCases: all.filter((each) => each.tried > 0 && isUndecided(each)).length,
    };
  }

  /**
   * Goes through the cases in passes, so that one with a rare difference cannot take the steps of the rest.
   *
   * @throws PanicError if a member of the change panics.
   * @throws LimitReachedError if a limit ends the search.
   */
  async run(limits: Limits): Promise<void> {
    const isDue = (candidate: Candidate): boolean =>
      candidate.tried < candidate.minRuns || this.#listSigns(candidate).length > 0;

    for (let passes = 1; this.#candidates.some(isDue); passes += 1) {
      for (const candidate of this.#candidates) {
        while (candidate.tried < passes * candidate.minRuns && isDue(candidate)) {
          if (this.steps >= this.effort * usualSteps) return;
          await limits.pollOrThrow(this.steps);
          this.#addPair(candidate);
        }
      }
    }
  }

  #addPair(candidate: Candidate): void {
    const { benchmarkCase, pairs, tried: number } = candidate;
    const [changedRunner, baseRunner] = this.runners.get(benchmarkCase.shape)!;
    candidate.tried += 1;
    this.latest = { benchmarkCase, number };
    const changedRun = changedRunner.runCase(benchmarkCase, number);
    if (changedRun === null) return;
    const [error, baseRun] = attempt(() => baseRunner.runCase(benchmarkCase, number));
    if (error !== null && !(error instanceof PanicError)) throw error as Error;
    if (baseRun === null) return;

    const [changed, base] = [changedRun, baseRun].map(({ outcome }) =>
      mapValues(outcome, ({ value }) => value),
    );
    pairs.push({ number, changed: changed!, base: base! });
    const counted = benchmarkCase.input === undefined ? measures : lastingMeasures;
    candidate.tallies = counted.map((measure) => tally(pairs, measure));
    for (const sign of this.#listSigns(candidate))
      if (sign.score >= scores.conclusive)
        this.found.push({ ...sign, benchmarkCase, pairs: [...pairs] });
  }

  /** Lists the measures whose differences lean to one side, and are not yet known. */
  #listSigns({ benchmarkCase, tallies }: Candidate): Tally[] {
    return tallies.filter(
      (sign) => sign.leans && !this.found.some((known) => explains(known, benchmarkCase, sign)),
    );
  }
}

/**
 * Tests whether a sign is probably a known difference again. If elections are slower, they are so in a cluster
 * of any size. But that price must not hide a bug of larger clusters, so a sign of twice its size is news.
 */
function explains(
  known: ConfirmedDifference,
  benchmarkCase: BenchmarkCase,
  { measure, size }: Tally,
): boolean {
  if (known.measure !== measure) return false;
  if (known.benchmarkCase === benchmarkCase) return true;
  const ratio = size / known.size;
  return (
    ratio > 0 && ratio < 2 && describeCase(known.benchmarkCase) === describeCase(benchmarkCase)
  );
}
