/** Turns a run into plain data. */

import { clamp, groupBy, isEqual, omitBy, pick, sortBy } from "es-toolkit";

import type { MemberState } from "#checker/real-code/run/member-state.ts";
import type { RunMessage } from "#checker/real-code/run/network.ts";
import type { Observation, RecoveryRecord, Run } from "#checker/real-code/run/run.ts";
import type { Step } from "#checker/real-code/run/schedule.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import type { Outcome, RunRecord, SavedRecovery, SavedState, SavedStep } from "./saved-run.ts";

/** A cluster that is stuck takes thousands of steps, which soon repeat. */
const maxRecoverySteps = { stuck: 300, finished: 3000 };
/** A library with long timeouts spends its first hundreds of steps on ticks, so these are kept too. */
const minRecoveryDeliveries = 100;

export function recordRun(run: Run): RunRecord {
  const { setup, steps, recovery } = run.schedule;
  const observations = Map.groupBy(run.observations, ({ step }) => step);
  const recordSteps = (part: readonly Step[]): SavedStep[] =>
    part.map((step) => recordStep(step, observations.get(step.id) ?? [], run));

  const record = {
    setup: dropAbsent({ ...setup, note: run.optionsNote }),
    start: listOutcomes(observations.get(0) ?? []),
    steps: recordSteps(steps),
  };
  if (recovery === undefined) return record;
  return { ...record, recovery: recordRecovery(run, run.recovery!, recordSteps) };
}

function recordStep(step: Step, observations: readonly Observation[], run: Run): SavedStep {
  const { id, op, member, seed, arg, job, message: name } = step;
  const outcomes = listOutcomes(observations);
  if (name === undefined) return dropAbsent({ id, op, member, seed, arg, job, outcomes });

  // A delivery that ends in a panic has no observation. If the adapter has died, its cause may have none either.
  const delivered =
    observations[0]?.delivered ??
    run.network.sent.find((each) => each.to === member && isEqual(nameOf(each), name));
  const message = dropAbsent({ ...name, note: delivered && noteOf(delivered) });
  return { id, op, member, seed, arg, message, outcomes };
}

const nameOf = (message: RunMessage) => pick(message, ["from", "type", "cause", "nth"]);

const noteOf = ({ note }: Pick<RunMessage, "note">): string | undefined =>
  note ? toPlainLine(note) : undefined;

/** Merges the answers that each member gave within one step. */
function listOutcomes(observations: readonly Observation[]): Outcome[] {
  return Array.from(
    Map.groupBy(observations, ({ member }) => member),
    ([member, own]) => {
      const { after } = own.at(-1)!;
      const sent = own.flatMap((each) => each.sent);
      const events = {
        sent: sent.map((each) => dropAbsent({ to: each.to, type: each.type, note: noteOf(each) })),
        acked: own.flatMap(({ clientEvents }) => clientEvents.acked ?? []),
        refused: own.flatMap(({ clientEvents }) => clientEvents.refused ?? []),
        unknown: own.flatMap(({ clientEvents }) => clientEvents.unknown ?? []),
        reads: own.flatMap(({ clientEvents }) => clientEvents.reads ?? []),
      };
      return dropAbsent({
        member,
        state: after === own[0]!.before ? undefined : recordState(after),
        ...omitBy(events, ({ length }) => length === 0),
      });
    },
  );
}

function recordState(state: MemberState): SavedState {
  const jobs = state.jobs.map((job) =>
    dropAbsent({ ...pick(job, ["kind", "cause", "nth"]), note: noteOf(job) }),
  );
  return dropAbsent({
    leader: state.isLeader,
    ...pick(state, ["applied", "term"]),
    first: state.log?.first,
    log: state.log?.terms,
    ...pick(state, ["commit", "voters", "outgoing", "learners", "vote"]),
    candidate: state.isCandidate || undefined,
    stopped: state.isStopped || undefined,
    jobs: jobs.length > 0 ? jobs : undefined,
    note: noteOf(state),
  });
}

function recordRecovery(
  run: Run,
  { plan, start, marks }: RecoveryRecord,
  recordSteps: (part: readonly Step[]) => SavedStep[],
): SavedRecovery {
  const steps = run.steps.slice(start);
  const deliveries = steps.flatMap(({ op }, i) => (op === "deliver" ? i + 1 : []));
  const needed = deliveries.slice(0, minRecoveryDeliveries).at(-1) ?? 0;
  const { stuck, finished } = maxRecoverySteps;
  const kept = run.violation!.isStuck ? clamp(needed, stuck, finished) : finished;
  return {
    ...plan,
    steps: recordSteps(steps.slice(0, kept)),
    omittedSteps: Math.max(0, steps.length - kept),
    marks,
    finalStates: run.states.slice(1).map(recordState),
    lastMessages: countLastMessages(run, steps),
  };
}

function countLastMessages(run: Run, steps: readonly Step[]): SavedRecovery["lastMessages"] {
  const ticks = steps.filter(({ op }) => op === "tick");
  const ownTicks = ticks.filter(({ member }) => member === ticks.at(-1)!.member);
  const since = ownTicks.at(-run.options.hello.electionTicks - 1)?.id ?? 0;

  const recent = run.network.sent.filter(({ cause }) => cause > since);
  const kinds = Object.values(groupBy(recent, ({ from, to, type }) => `${from} ${to} ${type}`));
  const counts = kinds.map((messages) => {
    const last = messages.at(-1)!;
    const fields = pick(last, ["from", "to", "type"]);
    return dropAbsent({ ...fields, note: noteOf(last), count: messages.length });
  });
  return sortBy(counts, ["from", "to"]);
}

type Present<Fields> = {
  [Name in keyof Fields as undefined extends Fields[Name] ? never : Name]: Fields[Name];
} & {
  [Name in keyof Fields as undefined extends Fields[Name] ? Name : never]?: Exclude<
    Fields[Name],
    undefined
  >;
};

const dropAbsent = <Fields extends object>(fields: Fields): Present<Fields> =>
  omitBy(fields, (value) => value === undefined) as unknown as Present<Fields>;
