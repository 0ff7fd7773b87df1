/**
 * Counts what the runs of a search really did, so that the summary can say how much was tested.
 *
 * "No violation found" means little by itself. For example, an adapter that ignores `compact` passes
 * every search without ever taking a snapshot. So we count effects that the responses show, and not
 * the commands that we sent.
 *
 * Every field is plain data, and is a sum, a maximum, a set or a first example. The statistics of
 * independent searches can therefore be copied between threads, and merged field by field.
 */

import { findDifference, type RunDifference } from "#checker/real-code/failures/differences.ts";
import { recordRun } from "#checker/real-code/failures/record.ts";
import {
  activityTests,
  riskySituations,
  visitEffects,
  type Effect,
} from "#checker/real-code/random/effects.ts";
import type { ActionResult } from "#checker/real-code/random/nemesis.ts";
import type { OptionalField } from "#checker/real-code/run/properties.ts";
import type { RecoveryCost, RejoinResult } from "#checker/real-code/run/liveness-record.ts";
import type { Observation } from "#checker/real-code/run/observation.ts";
import type { Run } from "#checker/real-code/run/run.ts";

/** The most elections and the most ticks that any of `runs` recoveries needed. */
interface WorstCase {
  runs: number;
  elections: number;
  ticks: number;
}

/** `deposed` counts the runs in which the returning member forced the leader to step down. */
type RejoinCounts = WorstCase & { deposed: number };
type RejoinKind = RejoinResult["kind"];

/** Limits the names that we count, in case an adapter puts numbers into its message types or fields. */
const maxNames = 100;
/** After this many restarts of a leader without any effect, we conclude that the adapter ignores them. */
const minIdleRestarts = 10;

const activityEntries = Object.entries(activityTests) as [
  keyof typeof activityTests,
  (effect: Effect) => boolean,
][];

const createRejoinCounts = (): RejoinCounts => ({ runs: 0, elections: 0, ticks: 0, deposed: 0 });

export class Statistics {
  runs = 0;
  readonly clusterSizes = new Set<number>();
  /** Writes that some member applied, reads that were served, and the activities of effects.ts. */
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
  /** How often each of `riskySituations` occurred. */
  readonly situations = riskySituations.map(() => 0);
  /** How often each scripted action reached its goal (see `Nemesis.recordAction`). */
  readonly actions = new Map<string, { attempts: number; successes: number }>();
  /** The commands to restart a leader, whether or not they had an effect. */
  leaderRestarts = 0;
  readonly recoveries = { runs: 0, elections: 0, ticks: 0, stuck: 0, abandoned: 0 };
  /** The liveness checks in which a member rejoined the cluster, in all and by how it had left. */
  readonly incidents = createRejoinCounts();
  readonly incidentsByKind = new Map<RejoinKind, RejoinCounts>();
  /** The runs without a violation, and how many of them reported each tag in `triggered`. */
  readonly passing = { runs: 0, byTag: new Map<string, number>() };
  /** The errors that the library logged. `first` has the lines of the first one. */
  readonly loggedErrors: { count: number; first?: readonly string[] } = { count: 0 };
  /** The commands that were sent, apart from ticks and deliveries. */
  readonly commandsByOp = new Map<string, number>();
  readonly messagesByType = new Map<string, number>();
  /** The optional fields that some response had. An empty list of client results does not count. */
  readonly fields = new Set<OptionalField>();
  readonly unknownFields = new Set<string>();
  /** The runs that were replayed to see whether the adapter is deterministic. */
  readonly repeats = { runs: 0, differing: 0, firstDifference: null as RunDifference | null };

  addRun(run: Run): void {
    this.runs += 1;
    this.clusterSizes.add(run.setup.members);
    this.exercised.writes += run.clients.chosen.length;

    for (const observation of run.observations) this.#countResponse(observation);
    visitEffects(run, (effect) => this.#countEffect(effect));
    for (const { type } of run.network.sent) countName(this.messagesByType, type);
    for (const name of run.unknownFields)
      if (this.unknownFields.size < maxNames) this.unknownFields.add(name);
    // A restart need not change a single voter: it may lead from its start, and store all that it reports.
    if (run.setup.voters > 1)
      this.leaderRestarts += run.observations.filter(isLeaderRestart).length;

    this.loggedErrors.count += run.loggedErrors.count;
    if (run.loggedErrors.first) this.loggedErrors.first ??= run.loggedErrors.first;
    this.#countOutcome(run);
    this.addRecovery(run);
  }

  addActions(results: readonly ActionResult[]): void {
    for (const { name, hasSucceeded } of results) {
      const counts = this.actions.getOrInsert(name, { attempts: 0, successes: 0 });
      counts.attempts += 1;
      if (hasSucceeded) counts.successes += 1;
    }
  }

  addRecovery({ recovery }: Run): void {
    if (recovery === undefined) return;
    const { isExcused, isAbandoned, cost, incident } = recovery;
    if (isExcused) this.recoveries.stuck += 1;
    if (isAbandoned) this.recoveries.abandoned += 1;
    if (cost) raiseWorstCase(this.recoveries, cost);
    if (!incident) return;

    raiseWorstCase(this.recoveries, incident);
    const ofKind = this.incidentsByKind.getOrInsertComputed(incident.kind, createRejoinCounts);
    for (const counts of [this.incidents, ofKind]) {
      raiseWorstCase(counts, incident);
      if (incident.hasDeposed) counts.deposed += 1;
    }
  }

  addRepeat(run: Run, replay: Run): void {
    const difference = findDifference(recordRun(run), recordRun(replay));
    this.repeats.runs += 1;
    if (difference !== null) this.repeats.differing += 1;
    this.repeats.firstDifference ??= difference;
  }

  /** Whether the adapter ignores "restart". A real restart changes a leader's state, or makes it send messages. */
  get hasIdleRestarts(): boolean {
    return this.leaderRestarts >= minIdleRestarts && this.exercised.restarts === 0;
  }

  #countOutcome({ violation, triggered, steps }: Run): void {
    if (violation === undefined) {
      this.passing.runs += 1;
      for (const tag of triggered) countName(this.passing.byTag, tag);
    }
    // A command that panics has no response. Without this, the summary would say that it was never sent.
    const lastStep = steps.at(-1);
    if (violation?.property === "NoPanic" && lastStep) this.#countCommand(lastStep.op);
  }

  #countCommand(op: string): void {
    if (op !== "tick" && op !== "deliver") countName(this.commandsByOp, op);
  }

  #countEffect(effect: Effect): void {
    for (const [name, test] of activityEntries) if (test(effect)) this.exercised[name] += 1;
    for (let i = 0; i < riskySituations.length; i += 1)
      if (riskySituations[i]!.test(effect)) this.situations[i]! += 1;
  }

  #countResponse({ command, before, after, clientEvents }: Observation): void {
    const { exercised, fields } = this;
    this.#countCommand(command.op);
    if (clientEvents.acked?.length) fields.add("acked");
    if (clientEvents.refused?.length) fields.add("refused");
    if (clientEvents.reads?.length) {
      fields.add("reads");
      exercised.reads += clientEvents.reads.length;
    }

    // A new leader has every field that the adapter reports, so we need not look at other responses.
    const isNewLeader = after.isLeader && (!before.isLeader || after.term !== before.term);
    if (!isNewLeader) return;
    for (const field of ["term", "vote", "votersIndex", "log", "commit"] as const)
      if (after[field] !== undefined) fields.add(field);
  }
}

function countName(counts: Map<string, number>, name: string): void {
  const count = counts.get(name) ?? 0;
  if (count > 0 || counts.size < maxNames) counts.set(name, count + 1);
}

const isLeaderRestart = ({ command, before, wasStalled }: Observation): boolean =>
  command.op === "restart" && before.isLeader && !wasStalled;

function raiseWorstCase(worst: WorstCase, { elections, ticks }: RecoveryCost): void {
  worst.runs += 1;
  worst.elections = Math.max(worst.elections, elections);
  worst.ticks = Math.max(worst.ticks, ticks);
}
