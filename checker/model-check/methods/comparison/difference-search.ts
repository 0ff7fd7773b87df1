/**
 * Finds the benchmark cases in which a modified variant is significantly worse or better than its base.
 *
 * A rare difference needs many runs, and we cannot afford those for every case. So each case first gets
 * a few pairs of runs, one of each variant. If their differences mostly point in one direction, the
 * case gets more pairs, until the difference is significant (tally.ts) or the trend disappears.
 *
 * For example, the modified variant has an extra election in 3 of the first 24 pairs, and never has
 * fewer than the base. We then keep running the case until that has happened 16 times.
 */

import { attempt, mapValues, sumBy, uniq } from "es-toolkit";

import type { Limits } from "#checker/core/explore/limits.ts";
import type { CaseRunner } from "./case-runner.ts";
import { describeCase, type Shape, type BenchmarkCase } from "./cases.ts";
import { measures, type Measure } from "./figures.ts";
import { PanicError } from "./paired-run.ts";
import { tally, type Pair, type Tally } from "./tally.ts";

/** A statistically significant difference, with the pairs of runs that show it. */
export interface ConfirmedDifference extends Tally {
  readonly benchmarkCase: BenchmarkCase;
  readonly pairs: readonly Pair[];
}

/** A case, and its runs so far. */
interface Candidate {
  readonly benchmarkCase: BenchmarkCase;
  readonly minRuns: number;
  readonly pairs: Pair[];
  /** The statistics of `pairs`, one for each measure that is compared in this case. */
  tallies: readonly Tally[];
  /** The number of pairs attempted, including those that could not be compared. */
  tried: number;
}

/** The step budget of both variants together, at an effort of 1. */
const stepBudget = 1_800_000;

/**
 * Thresholds for `Tally.score`. Pure chance reaches the first in about 1 of 400 tests, and the second
 * in 1 of 16,000.
 */
const scores = { suggestive: 3, conclusive: 4 };

/**
 * The number of pairs that every case gets. A variant may treat one member specially, so each member
 * should get each role several times. That is too expensive for clusters larger than the default size.
 */
const minRuns = { usual: 24, larger: 4 };

/**
 * The measures for a case that sends a module's custom input, such as a command to step down. The base
 * ignores that input, so any reaction to it would look like a regression. We therefore compare only how
 * the cluster serves clients afterwards.
 */
const lastingMeasures: readonly Measure[] = ["laterWrite", "laterRead"];

export class DifferenceSearch {
  readonly found: ConfirmedDifference[] = [];
  readonly #candidates: readonly Candidate[];
  /** The run in progress. If a member panics, the caller runs it again to record a trace. */
  latest: { readonly benchmarkCase: BenchmarkCase; readonly number: number } | undefined;

  /** @param cases - The cases of the default cluster size must come first. */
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

  /** Counts the cases that were compared, and those that the step budget left untried or undecided. */
  summarize() {
    const all = this.#candidates;
    const compared = all.filter(({ pairs }) => pairs.length > 0);
    const isUndecided = (candidate: Candidate): boolean =>
      candidate.tried < candidate.minRuns ||
      this.#listTrends(candidate).some(({ score }) => score >= scores.suggestive);
    return {
      comparedSizes: uniq(compared.map(({ benchmarkCase }) => benchmarkCase.shape.members)),
      cases: compared.length,
      untriedCases: all.filter(({ tried }) => tried === 0).length,
      undecidedCases: all.filter((each) => each.tried > 0 && isUndecided(each)).length,
    };
  }

  /**
   * Runs pairs until every case is decided or the step budget is spent. The cases take turns, so that
   * one with a rare difference cannot use up the budget of the others.
   *
   * @throws PanicError if a member of the modified variant panics.
   * @throws LimitReachedError if a limit ends the search.
   */
  async run(limits: Limits): Promise<void> {
    const needsMorePairs = (candidate: Candidate): boolean =>
      candidate.tried < candidate.minRuns || this.#listTrends(candidate).length > 0;

    for (let passes = 1; this.#candidates.some(needsMorePairs); passes += 1) {
      for (const candidate of this.#candidates) {
        while (candidate.tried < passes * candidate.minRuns && needsMorePairs(candidate)) {
          if (this.steps >= this.effort * stepBudget) return;
          await limits.pollOrThrow(this.steps);
          this.#addPair(candidate);
        }
      }
    }
  }

  /** Runs both variants once more in a case, and records any difference that has become significant. */
  #addPair(candidate: Candidate): void {
    const { benchmarkCase, pairs, tried: number } = candidate;
    const [changedRunner, baseRunner] = this.runners.get(benchmarkCase.shape)!;
    candidate.tried += 1;
    this.latest = { benchmarkCase, number };
    const changedRun = changedRunner.runCase(benchmarkCase, number);
    if (changedRun === null) return;
    // A panic of the base is not the modified variant's fault, so it only discards this pair.
    const [error, baseRun] = attempt(() => baseRunner.runCase(benchmarkCase, number));
    if (error !== null && !(error instanceof PanicError)) throw error as Error;
    if (baseRun === null) return;

    const [changed, base] = [changedRun, baseRun].map(({ outcome }) =>
      mapValues(outcome, ({ value }) => value),
    );
    pairs.push({ number, changed: changed!, base: base! });
    const counted = benchmarkCase.input === undefined ? measures : lastingMeasures;
    candidate.tallies = counted.map((measure) => tally(pairs, measure));
    for (const trend of this.#listTrends(candidate))
      if (trend.score >= scores.conclusive)
        this.found.push({ ...trend, benchmarkCase, pairs: [...pairs] });
  }

  /**
   * Lists the measures that show a trend in one direction, unless we have already found that
   * difference.
   */
  #listTrends({ benchmarkCase, tallies }: Candidate): Tally[] {
    return tallies.filter(
      (trend) => trend.leans && !this.found.some((known) => explains(known, benchmarkCase, trend)),
    );
  }
}

/**
 * Tests whether a trend is probably a known difference, seen again in a cluster of another size.
 *
 * If a variant's elections are slower, they are slower at every size, and one report is enough. But
 * that known cost must not hide a bug of larger clusters, so a trend that is at least twice as large
 * counts as new.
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
