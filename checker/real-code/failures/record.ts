/**
 * Turns a run in memory into the plain data of saved-run.ts.
 *
 * A run keeps one observation for each command, but one step can send many commands. For example, the step
 * "timeout" ticks a member until it starts an election. A record merges those into one outcome per member,
 * and omits whatever did not change, so that a saved run stays short enough to read and to commit.
 */

import { clamp, groupBy, isEqual, omitBy, pick, sortBy } from "es-toolkit";

import type { MemberState } from "#checker/real-code/run/member-state.ts";
import type { RunMessage } from "#checker/real-code/run/network.ts";
import type { RecoveryRecord } from "#checker/real-code/run/liveness-record.ts";
import type { Observation } from "#checker/real-code/run/observation.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { Step } from "#checker/real-code/run/schedule.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import type { Outcome, RunRecord, SavedRecovery, SavedState, SavedStep } from "./saved-run.ts";

/** A stuck cluster takes thousands of steps that soon repeat, so we save only the first of a liveness check. */
const maxRecoverySteps = { stuck: 300, finished: 3000 };
/** With long timeouts, the first few hundred steps are all ticks. So we continue up to this many deliveries. */
const minRecoveryDeliveries = 100;

export function recordRun(run: Run): RunRecord {
  const { setup, steps, recovery } = run.schedule;
  const observations = Map.groupBy(run.observations, ({ step }) => step);
  const recordSteps = (part: readonly Step[]): SavedStep[] =>
    part.map((step) => recordStep(step, observations.get(step.id) ?? [], run));

  const record = {
    setup: omitUndefined({ ...setup, note: run.optionsNote }),
    start: listOutcomes(observations.get(0) ?? []),
    steps: recordSteps(steps),
  };
  if (recovery === undefined) return record;
  return { ...record, recovery: recordRecovery(run, run.recovery!, recordSteps) };
}

function recordStep(step: Step, observations: readonly Observation[], run: Run): SavedStep {
  const { id, op, member, seed, arg, job, message: name } = step;
  const outcomes = listOutcomes(observations);
  if (name === undefined) return omitUndefined({ id, op, member, seed, arg, job, outcomes });

  // A delivery that ends in a panic has no observation, so we look its message up in the network.
  const delivered =
    observations[0]?.delivered ??
    run.network.sent.find((each) => each.to === member && isEqual(nameOf(each), name));
  const message = omitUndefined({ ...name, note: delivered && noteOf(delivered) });
  return { id, op, member, seed, arg, message, outcomes };
}

const nameOf = (message: RunMessage) => pick(message, ["from", "type", "cause", "nth"]);

const noteOf = ({ note }: Pick<RunMessage, "note">): string | undefined =>
  note ? toPlainLine(note) : undefined;

/** Merges the responses that each member gave within one step. */
function listOutcomes(observations: readonly Observation[]): Outcome[] {
  return Array.from(
    Map.groupBy(observations, ({ member }) => member),
    ([member, responses]) => {
      const { after } = responses.at(-1)!;
      const sent = responses.flatMap((each) => each.sent);
      const events = {
        sent: sent.map((each) =>
          omitUndefined({ to: each.to, type: each.type, note: noteOf(each) }),
        ),
        acked: responses.flatMap(({ clientEvents }) => clientEvents.acked ?? []),
        refused: responses.flatMap(({ clientEvents }) => clientEvents.refused ?? []),
        unknown: responses.flatMap(({ clientEvents }) => clientEvents.unknown ?? []),
        reads: responses.flatMap(({ clientEvents }) => clientEvents.reads ?? []),
      };
      return omitUndefined({
        member,
        state: after === responses[0]!.before ? undefined : recordState(after),
        ...omitBy(events, ({ length }) => length === 0),
      });
    },
  );
}

function recordState(state: MemberState): SavedState {
  const jobs = state.jobs.map((job) =>
    omitUndefined({ ...pick(job, ["kind", "cause", "nth"]), note: noteOf(job) }),
  );
  return omitUndefined({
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
  const stepsForDeliveries = deliveries.slice(0, minRecoveryDeliveries).at(-1) ?? 0;
  const { stuck, finished } = maxRecoverySteps;
  const kept = run.violation!.isStuck ? clamp(stepsForDeliveries, stuck, finished) : finished;
  return {
    ...plan,
    steps: recordSteps(steps.slice(0, kept)),
    omittedSteps: Math.max(0, steps.length - kept),
    marks,
    finalStates: run.states.slice(1).map(recordState),
    lastMessages: countLastMessages(run, steps),
  };
}

/** Counts the messages of the last election timeout, which show what a stuck cluster keeps repeating. */
function countLastMessages(run: Run, steps: readonly Step[]): SavedRecovery["lastMessages"] {
  const ticks = steps.filter(({ op }) => op === "tick");
  const ticksOfOneMember = ticks.filter(({ member }) => member === ticks.at(-1)!.member);
  const firstStepId = ticksOfOneMember.at(-run.options.hello.electionTicks - 1)?.id ?? 0;

  const recent = run.network.sent.filter(({ cause }) => cause > firstStepId);
  const kinds = Object.values(groupBy(recent, ({ from, to, type }) => `${from} ${to} ${type}`));
  const counts = kinds.map((messages) => {
    const last = messages.at(-1)!;
    const fields = pick(last, ["from", "to", "type"]);
    return omitUndefined({ ...fields, note: noteOf(last), count: messages.length });
  });
  return sortBy(counts, ["from", "to"]);
}

/** Makes each field that can be undefined optional instead. */
type WithoutUndefined<Fields> = {
  [Name in keyof Fields as undefined extends Fields[Name] ? never : Name]: Fields[Name];
} & {
  [Name in keyof Fields as undefined extends Fields[Name] ? Name : never]?: Exclude<
    Fields[Name],
    undefined
  >;
};

const omitUndefined = <Fields extends object>(fields: Fields): WithoutUndefined<Fields> =>
  omitBy(fields, (value) => value === undefined) as unknown as WithoutUndefined<Fields>;
