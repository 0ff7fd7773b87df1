/**
 * Finds the situations in which a modified variant performs worse than its base, the release that it
 * modifies.
 *
 * Many regressions violate no property, because the cluster recovers by itself. For example, a leader
 * steps down needlessly, or the target of a leadership transfer loses its election. Such a regression
 * shows only in a comparison with the base.
 *
 * So we run both variants through the same benchmark cases (cases.ts), with the same random timeouts
 * and latencies (paired-run.ts). Simulated clients measure each run (measure.ts), and
 * difference-search.ts decides which differences are statistically significant.
 */

import { attempt, meanBy, sortBy } from "es-toolkit";

import type { Limits } from "#checker/core/explore/limits.ts";
import type { AgainstBaseScope } from "#checker/model-check/methods/scopes.ts";
import { isStartAllowed, NoStartError } from "#checker/model-check/modules/declarations/design.ts";
import { defaultMemberIdentities } from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { modelsMembership } from "#model/cluster/variants/borrowed-rules.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import type { Trace } from "#traces/format/documents.ts";
import { CaseRunner } from "./case-runner.ts";
import { describeCase, listCases, type Shape, type BenchmarkCase } from "./cases.ts";
import { DifferenceSearch, type ConfirmedDifference } from "./difference-search.ts";
import { isTime, type Comparison, type Difference } from "./figures.ts";
import { maxWaitInTimeouts } from "./measure.ts";
import { PanicError } from "./paired-run.ts";
import { recordPanic, recordMeasuredRun } from "./record-case.ts";
import { subtract, type Pair } from "./tally.ts";

type ComparisonOutcome = { readonly steps: number } & (
  | {
      readonly kind: "compared";
      readonly comparison: Comparison;
      readonly comparedSizes: readonly number[];
      /** A typical run of the largest regression, with the measurements of that run alone. */
      readonly example?: { readonly trace: Trace; readonly difference: Difference };
    }
  /** The modified variant elects no stable leader in some cluster size, so those cases could not run. */
  | { readonly kind: "unsettled"; readonly reason: string }
  /** A member of the modified variant panicked. The trace is null if the model cannot reproduce that. */
  | { readonly kind: "panic"; readonly reason: string; readonly trace: Trace | null }
);

/**
 * Compares a variant with its base, and ranks the significant differences, the largest first.
 *
 * @param setup - The modified variant in an empty cluster, on an asynchronous network.
 * @throws NoStartError if the module's `allowsStart` excludes every cluster.
 * @throws LimitReachedError if a limit is reached. We report no partial result, because it would depend
 *   on the speed of the machine.
 */
export async function compareWithBase(
  setup: ModelSetup,
  { sizes, seed, effort, latencyMs }: AgainstBaseScope,
  limits: Limits,
): Promise<ComparisonOutcome> {
  const shapes = listShapes(setup, sizes);
  if (shapes.length === 0) throw new NoStartError();

  const { base } = setup.variant;
  const omitsReads = !supports(setup.variant.rules, "reads");
  const options = { seed, omitsReads, latency: latencyMs / setup.scenario.tickMs };
  const createRunner = (shape: Shape, variant = setup.variant, records = false) =>
    new CaseRunner({ ...resize(setup, shape), variant }, { ...options, records });
  const createRecorder = ({ shape }: BenchmarkCase) => createRunner(shape, setup.variant, true);
  const createBoth = (shape: Shape) => [createRunner(shape), createRunner(shape, base)] as const;
  const runners = new Map(shapes.map((shape) => [shape, createBoth(shape)]));
  const search = new DifferenceSearch(
    shapes.flatMap((shape) => listCases(shape, resize(setup, shape))),
    runners,
    effort,
  );
  try {
    await search.run(limits);
  } catch (error) {
    if (!(error instanceof PanicError)) throw error;
    const { benchmarkCase, number } = search.latest!;
    const trace = recordPanic(createRecorder(benchmarkCase), benchmarkCase, number);
    const reason = `a member panics: "${error.message}", if ${describeCase(benchmarkCase)} (${benchmarkCase.shape.voters} members)`;
    return { kind: "panic", steps: search.steps, reason, trace };
  }

  for (const [{ voters }, [changed, unchanged]] of runners) {
    if (!changed.isStuckUnlike(unchanged)) continue;
    const reason = `no cluster of ${voters} voters settled under one leader, although those of the base do`;
    return { kind: "unsettled", steps: search.steps, reason };
  }

  const ranked = sortBy(search.found, [({ size }) => -Math.abs(size)]);
  const { comparedSizes, ...counts } = search.summarize();
  const comparison = { ...counts, differences: ranked.map((each) => summarize(each, setup)) };
  const outcome = { kind: "compared", steps: search.steps, comparison, comparedSizes } as const;

  // As an example of the largest regression, record the run in which it is of typical size.
  const worst = ranked.find(({ size }) => size > 0);
  if (worst === undefined) return outcome;
  const { benchmarkCase, measure } = worst;
  const medianPair = findMedianPair(worst);
  const run = recordMeasuredRun(
    createRecorder(benchmarkCase),
    benchmarkCase,
    medianPair.number,
    measure,
  );
  if (run === undefined) return outcome;
  const example = {
    trace: run.trace,
    difference: summarize({ ...worst, pairs: [medianPair] }, setup),
  };
  return { ...outcome, comparison: { ...comparison, firstStep: run.firstStep }, example };
}

/**
 * Lists the clusters to compare. Each size also gets a cluster with one voter fewer, to which a case can
 * add the last member.
 */
function listShapes(setup: ModelSetup, sizes: readonly number[]): Shape[] {
  const isAllowed = (shape: Shape): boolean => {
    // A module's `allowsStart` may throw, for example if it assumes a third member. We skip that size.
    const [, result] = attempt(() => isStartAllowed(resize(setup, shape)));
    return Boolean(result);
  };
  return sizes
    .flatMap((members) => [members, members - 1].map((voters) => ({ members, voters })))
    .filter(({ members, voters }) => members === voters || modelsMembership(setup.variant))
    .filter((shape) => shape.voters > 1 && isAllowed(shape));
}

/** Of the pairs of runs in which the modified variant is worse, returns the one with the median difference. */
function findMedianPair({ measure, pairs }: ConfirmedDifference): Pair {
  const worsePairs = pairs.filter((pair) => subtract(pair, measure) > 0);
  const sorted = sortBy(worsePairs, [(pair) => subtract(pair, measure)]);
  return sorted[Math.floor(sorted.length / 2)]!;
}

/** Returns `setup` with a scenario for an empty cluster of the given size. */
function resize(setup: ModelSetup, { members, voters }: Shape): ModelSetup {
  const ids = defaultMemberIdentities(members).map(({ node }) => node);
  const scenario = {
    ...setup.scenario,
    name: "benchmark-case",
    description: "A new cluster boots, settles, and then meets the events of a case.",
    members,
    targets: ids,
    ...(modelsMembership(setup.variant) && { voters: ids.slice(0, voters), learners: [] }),
  };
  return { ...setup, scenario };
}

/** Converts a difference to its form in the report, where times are in milliseconds. */
function summarize(found: ConfirmedDifference, { scenario }: ModelSetup): Difference {
  const { benchmarkCase, measure, size, pairs } = found;
  const scale = isTime(measure) ? scenario.electionTick * scenario.tickMs : 1;
  const summarizeSide = (side: "changed" | "base") => ({
    mean: Number((scale * meanBy(pairs, (pair) => pair[side][measure])).toPrecision(4)),
    givenUp: pairs.filter((pair) => isTime(measure) && pair[side][measure] === maxWaitInTimeouts)
      .length,
  });
  return {
    description: describeCase(benchmarkCase),
    members: benchmarkCase.shape.voters,
    measure,
    direction: size > 0 ? "worse" : "better",
    changed: summarizeSide("changed"),
    base: summarizeSide("base"),
    runs: pairs.length,
    differingRuns: pairs.filter((pair) => subtract(pair, measure) * size > 0).length,
  };
}
