/**
 * Decides which checks compare the remedies of an outage, and runs them in order of importance. They
 * share one time limit, and the results of the first decide which others are needed:
 *
 * 1. Can the cluster livelock as it was, and can it with PreVote? These checks decide the conclusion.
 * 2. If PreVote may help, does it also recover under *harder conditions*, such as a lost message?
 * 3. The rest of the table: the other remedies, the recovery times, and safety.
 * 4. If another remedy ends a livelock, does it also recover under the harder conditions?
 *
 * A check is an object that is first planned, and later receives its result (see checks.ts). So the
 * table can be read at any time, and has unknown verdicts for the checks that have not finished.
 */

import { compact } from "es-toolkit";

import type { Limits } from "#checker/core/explore/limits.ts";
import { askForPicture } from "#checker/plan/comparison.ts";
import type { CauseFactorId, RemedyId } from "#checker/reports/incident.ts";
import { removeCauseFactors } from "./cause-factors.ts";
import {
  findBound,
  isStarted,
  livelocks,
  recovers,
  settleForVerdicts,
  type OutageCheck,
  type OutageChecks,
} from "./checks.ts";
import type { ObservedOutage } from "./prevote-effect.ts";
import type { Remedy } from "./remedies.ts";
import {
  isPrevented,
  planExperiments,
  planHarderChecks,
  planRow,
  type Experiment,
  type Row,
} from "./remedy-checks.ts";

/** The checks behind the report's table "What would have helped". */
export interface Table {
  /** A row for each remedy. The first is the cluster as it was. */
  readonly rows: readonly Row[];
  /** The cluster as it was, with rules of Raft switched off. They are added once a livelock is found. */
  experiments: readonly Experiment[];
  /** The checks of the invariants, without and with PreVote. */
  readonly safety: readonly OutageCheck[];
  /** Simulations of the cluster as it was, each without one factor of the outage's cause. */
  readonly factors: readonly { readonly id: CauseFactorId; readonly recovery: OutageCheck }[];
}

export interface Comparison {
  readonly observed: ObservedOutage;
  readonly checks: OutageChecks;
  readonly table: Table;
  /** The row without any remedy. */
  readonly asItWas: Row;
  /** The row in which PreVote is enabled after the fault, if that remedy applies. */
  readonly prevote: Row | undefined;
  /** The check of a rejoin with PreVote enabled before the fault, if that remedy applies. */
  readonly prevention: OutageCheck | undefined;
}

/** The rows whose state spaces are drawn. The others change only the timing, or start elsewhere. */
export const drawnRemedies: readonly RemedyId[] = ["none", "upgrade", "prevote"];

const listDrawnChecks = (rows: readonly Row[]): OutageCheck[] =>
  rows.filter(({ id }) => drawnRemedies.includes(id)).map(({ progress }) => progress);

/** Plans the checks that every table has. None of them runs yet. */
export function planComparison(
  remedies: readonly Remedy[],
  observed: ObservedOutage,
  checks: OutageChecks,
): Comparison {
  const rows = remedies.map((remedy) => planRow(remedy, observed, checks));
  for (const check of listDrawnChecks(rows)) check.tasks = askForPicture(check.tasks);
  const asItWas = rows[0]!;
  const prevote = rows.find(({ id }) => id === "prevote");
  const prevention = rows.find(({ id }) => id === "prevention")?.progress;

  const safety = compact([asItWas, prevote]).map(({ variant, options }) =>
    settleForVerdicts(checks.plan(variant, options, ["safety"])),
  );
  const scenarios = removeCauseFactors(observed.outage.cause, observed.scenario);
  const factors = [...scenarios].map(([id, scenario]) => ({
    id,
    recovery: checks.plan(asItWas.variant, { scenario }, ["RecoveryTime"]),
  }));

  const table = { rows, experiments: [], safety, factors };
  return { observed, checks, table, asItWas, prevote, prevention };
}

/** The share of the time limit for step 1. */
const decisiveShare = 0.7;

/** Runs the four steps. The steps overlap, so that no thread is idle while another finishes a check. */
export async function runComparison(comparison: Comparison, limits: Limits): Promise<void> {
  const { observed, checks, asItWas, prevote, prevention } = comparison;
  const fromOutage = observed.isStateKnown ? [asItWas.progress, prevote?.progress] : [];
  const decisiveRun = checks.run(compact([...fromOutage, prevention]), limits.share(decisiveShare));
  await Promise.all([decisiveRun, runLaterSteps(comparison, limits)]);
}

/** Runs steps 2 to 4. Step 1 must have been started, since they wait for some of its results. */
async function runLaterSteps(comparison: Comparison, limits: Limits): Promise<void> {
  const { checks, table, asItWas, prevention } = comparison;
  await asItWas.progress.done;
  const isLivelock = livelocks(asItWas.progress);
  if (!isLivelock) await prevention?.done;

  const mayPreVoteHelp = isLivelock || isPrevented(prevention);
  const harder = mayPreVoteHelp ? addHarderChecksOfPreVote(comparison) : [];
  if (!fitsOutage(comparison)) return checks.run(harder, limits);
  if (!isLivelock) return checks.run([...harder, ...listChecks(table)], limits);

  table.experiments = planExperiments(asItWas.variant, comparison.observed, checks);
  acceptAnyCounterexample(table);
  const tableRun = checks.run([...harder, ...listChecks(table)], limits);
  const otherRows = table.rows.filter(({ id }) => id !== "prevote" && id !== "prevention");
  await Promise.all([tableRun, ...otherRows.map((row) => confirmRemedy(row, checks, limits))]);
}

/** Adds the checks of step 2 to PreVote's row, and returns them. */
function addHarderChecksOfPreVote(comparison: Comparison): readonly OutageCheck[] {
  const { prevote, checks } = comparison;
  if (prevote === undefined) return [];
  const start = fitsOutage(comparison) ? "outage" : "rejoin";
  prevote.harder = planHarderChecks(prevote, start, checks).map(settleForVerdicts);
  return prevote.harder;
}

/**
 * Saves time in step 3. A single change seldom ends a livelock, and any counterexample shows that the
 * livelock remains. So the check of such a change needs the whole search only if its states are drawn.
 */
function acceptAnyCounterexample({ rows, experiments }: Table): void {
  const singleChanges = [...rows, ...experiments.filter(({ omitted }) => omitted.length === 1)];
  const drawn = listDrawnChecks(rows);
  for (const { progress } of singleChanges)
    if (!isStarted(progress) && !drawn.includes(progress)) settleForVerdicts(progress);
}

/** Runs step 4 for one row. Each condition is costly, so the first livelock cancels the others. */
async function confirmRemedy(row: Row, checks: OutageChecks, limits: Limits): Promise<void> {
  await row.progress.done;
  if (!recovers(row.progress)) return;

  row.harder = planHarderChecks(row, "outage", checks);
  for (const check of row.harder) {
    await checks.run([check], limits);
    if (livelocks(check)) {
      row.harder = [check];
      return;
    }
  }
}

/** Lists the checks of a table, in the order in which they should run. */
export function listChecks({ experiments, rows, safety, factors }: Table): OutageCheck[] {
  return [
    ...experiments.map(({ progress }) => progress),
    ...rows.flatMap(({ progress, recovery, harder }) => compact([progress, recovery, ...harder])),
    ...safety,
    ...factors.map(({ recovery }) => recovery),
  ];
}

/**
 * Tests whether the table says anything about the real outage. The logs must show the state in which
 * the outage began. And the outage must not exceed the model's worst case, or it had further faults.
 */
export function fitsOutage({ observed, asItWas }: Comparison): boolean {
  if (!observed.isStateKnown) return false;
  const realValues = new Map([
    ["ElectionRounds", observed.rounds],
    ["TimeToStableLeader", observed.outage.durationMs / observed.scenario.tickMs!],
  ]);
  const exceedsWorstCase = asItWas.progress.result.results.some((result) => {
    const real = realValues.get(result.property) ?? null;
    const worst = findBound(result);
    return real !== null && worst !== null && real > worst;
  });
  return !exceedsWorstCase;
}
