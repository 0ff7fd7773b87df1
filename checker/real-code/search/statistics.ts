/** Counts what the runs of a search have really done, so that a clean result can say what it covers. */

import { findDifference, type RunDifference } from "#checker/real-code/failures/differences.ts";
import { recordRun } from "#checker/real-code/failures/record.ts";
import type { OptionalField } from "#checker/real-code/run/properties.ts";
import type { Observation, RecoveryCost, Run } from "#checker/real-code/run/run.ts";
import {
  activityTests,
  riskySituations,
  visitEffects,
  type Effect,
} from "#checker/real-code/random/effects.ts";

export interface WorstCase {
  runs: number;
  elections: number;
  ticks: number;
}

/** An adapter that puts numbers into the names of its types or fields must not fill the memory. */
const maxNames = 100;
const minIdleRestarts = 10;

const exerciseEntries = Object.entries(activityTests) as [
  keyof typeof activityTests,
  (effect: Effect) => boolean,
][];

export class Statistics {
  runs = 0;
  readonly clusterSizes = new Set<number>();
  /** Writes that some member has applied, reads that were answered, and the effects of effects.ts. */
  readonly exercised = {
    elections: 0,
    writes: 0,
    restarts: 0,
    snapshots: 0,
    reads: 0,
    membershipChanges: 0,
    learners: 0,
    transfers: 0,
    stalls: 0,
    jobs: 0,
  };
  /** How often each of `riskySituations` has come about. */
  readonly situations = riskySituations.map(() => 0);
  readonly actions = new Map<string, { attempts: number; successes: number }>();
  /** The commands to restart a leader, with or without an effect. */
  #leaderRestarts = 0;
  readonly recoveries = { runs: 0, elections: 0, ticks: 0, stuck: 0, abandoned: 0 };
  readonly incidents = { runs: 0, elections: 0, ticks: 0, deposed: 0 };
  /** Whatever has come of them. The many ticks and deliveries are left out. */
  readonly commandsByOp = new Map<string, number>();
  readonly messagesByType = new Map<string, number>();
  /** The optional fields that some answer has had, and not as an empty list of events. */
  readonly fields = new Set<OptionalField>();
  readonly unknownFields = new Set<string>();
  /** A few runs are repeated, to see whether the adapter is deterministic. */
  readonly repeats = { runs: 0, differing: 0, firstDifference: null as RunDifference | null };

  addRun(run: Run): void {
    this.runs += 1;
    this.clusterSizes.add(run.setup.members);
    this.exercised.writes += run.clients.chosen.length;

    for (const observation of run.observations) this.#countAnswer(observation);
    // A sole voter may lead from its start, and keep all that it reports on disk.
    if (run.setup.voters > 1)
      this.#leaderRestarts += run.observations.filter(isLeaderRestart).length;
    visitEffects(run, (effect) => this.#countEffect(effect));
    for (const { type } of run.network.sent) {
      const count = this.messagesByType.get(type) ?? 0;
      if (count > 0 || this.messagesByType.size < maxNames)
        this.messagesByType.set(type, count + 1);
    }
    for (const name of run.unknownFields)
      if (this.unknownFields.size < maxNames) this.unknownFields.add(name);
    this.addRecovery(run);
  }

  addRecovery({ recovery }: Run): void {
    if (recovery?.isExcused) this.recoveries.stuck += 1;
    if (recovery?.isAbandoned) this.recoveries.abandoned += 1;
    if (recovery?.cost) raiseWorstCase(this.recoveries, recovery.cost);
    if (recovery?.incident) {
      raiseWorstCase(this.recoveries, recovery.incident);
      raiseWorstCase(this.incidents, recovery.incident);
      if (recovery.incident.hasDeposed) this.incidents.deposed += 1;
    }
  }

  addRepeat(run: Run, repeat: Run): void {
    const difference = findDifference(recordRun(run), recordRun(repeat));
    this.repeats.runs += 1;
    if (difference !== null) this.repeats.differing += 1;
    this.repeats.firstDifference ??= difference;
  }

  /** Whether the adapter ignores "restart". A real one changes a leader, or makes it speak to its followers. */
  get hasIdleRestarts(): boolean {
    return this.#leaderRestarts >= minIdleRestarts && this.exercised.restarts === 0;
  }

  #countEffect(effect: Effect): void {
    for (const [name, test] of exerciseEntries) if (test(effect)) this.exercised[name] += 1;
    for (let i = 0; i < riskySituations.length; i += 1)
      if (riskySituations[i]!.test(effect)) this.situations[i]! += 1;
  }

  #countAnswer({ command: { op }, before, after, clientEvents }: Observation): void {
    const { exercised, fields, commandsByOp } = this;
    if (op !== "tick" && op !== "deliver") commandsByOp.set(op, (commandsByOp.get(op) ?? 0) + 1);
    if (clientEvents.acked?.length) fields.add("acked");
    if (clientEvents.refused?.length) fields.add("refused");
    if (clientEvents.reads?.length) {
      fields.add("reads");
      exercised.reads += clientEvents.reads.length;
    }
    if (after === before) return;

    if (after.isLeader && (!before.isLeader || after.term !== before.term)) {
      if (after.term !== undefined) fields.add("term");
      if (after.vote !== undefined) fields.add("vote");
      if (after.votersIndex !== undefined) fields.add("votersIndex");
      if (after.log !== undefined) fields.add("log");
      if (after.commit !== undefined) fields.add("commit");
    }
  }
}

const isLeaderRestart = ({ command: order, before, wasStalled }: Observation): boolean =>
  order.op === "restart" && before.isLeader && !wasStalled;

function raiseWorstCase(worst: WorstCase, { elections, ticks }: RecoveryCost): void {
  worst.runs += 1;
  worst.elections = Math.max(worst.elections, elections);
  worst.ticks = Math.max(worst.ticks, ticks);
}
