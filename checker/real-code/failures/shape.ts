/**
 * Summarizes a failing run by the kinds of step in it, so that two runs can be compared without a tag.
 *
 * A *shape* leaves out member IDs, terms, indexes and the order of the steps. For example, a run in which a
 * stale vote elects a second leader has these kinds of step, among others:
 *
 *     timeout: voter, follower to candidate
 *     deliver MsgVoteResp (older term): voter, candidate to leader
 *
 * A shrunk run has only steps that its bug needs. So a run that lacks one of those kinds, or that fails on
 * another command, probably shows another bug. docs/known-failures.md says how often that guess is wrong.
 */

import { isSubset, uniq } from "es-toolkit";

import type { Step } from "#checker/real-code/run/schedule.ts";
import { listStepResponses, type StepResponse } from "./differences.ts";
import type { RunRecord, SavedRecovery, SavedState } from "./saved-run.ts";

export interface RunShape {
  readonly stepKinds: readonly string[];
  /** The command that violated the property. It is null if the liveness check failed, which no one step causes. */
  readonly lastCommand: string | null;
}

/** Tests whether a run fails on the same command as a known run, and has each of its kinds of step. */
export const containsShape = (shape: RunShape, known: RunShape): boolean =>
  shape.lastCommand === known.lastCommand && isSubset(shape.stepKinds, known.stepKinds);

export function describeShape(record: RunRecord): RunShape {
  const { steps, recovery } = record;
  const stepKinds = listStepKinds(record);
  if (recovery === undefined) return { stepKinds, lastCommand: describeCommand(steps.at(-1)) };
  return { stepKinds: [...stepKinds, ...listLivenessConditions(recovery)], lastCommand: null };
}

/** For example: "read" or "deliver MsgApp". A run without steps has failed while its members started. */
export function describeCommand(step: Step | undefined): string {
  if (step === undefined) return "start";
  if (step.message) return `deliver ${step.message.type}`;
  return step.op === "timeout" ? "tick" : step.op;
}

function listStepKinds(record: RunRecord): string[] {
  const responses = listStepResponses(record)
    .flat()
    .filter(({ step, member }) => step?.member === member);
  const termsByStep = new Map(responses.map(({ step, after }) => [step!.id, after.term]));
  const delivered = new Set<string>();

  const describeInput = ({ step, member, before }: StepResponse): string => {
    const { op, message } = step!;
    if (message === undefined) return op;

    const { from, type, cause, nth } = message;
    const name = `${from} ${member} ${type} ${cause} ${nth}`;
    const copy = delivered.has(name) ? ", duplicate" : "";
    delivered.add(name);
    return `deliver ${type} (${compareTerms(termsByStep.get(cause), before?.term)}${copy})`;
  };

  return uniq(
    responses.map((response) => {
      const { member, before, after } = response;
      const roles = `${describeRole(before)} to ${describeRole(after)}`;
      return `${describeInput(response)}: ${describeMembership(before, member)}, ${roles}`;
    }),
  );
}

/** An adapter that reports no terms gets "same term" for every message. */
function compareTerms(senderTerm = 0, receiverTerm = 0): string {
  if (senderTerm < receiverTerm) return "older term";
  return senderTerm > receiverTerm ? "newer term" : "same term";
}

function describeRole(state: SavedState | undefined): string {
  if (state?.leader) return "leader";
  return state?.candidate ? "candidate" : "follower";
}

/** Says what a member is according to its own configuration. */
function describeMembership(state: SavedState | undefined, member: number): string {
  if (state?.voters === undefined) return "voter";
  if (state.outgoing?.length) return "joint configuration";
  if (state.learners?.includes(member)) return "learner";
  if (!state.voters.includes(member)) return "non-member";
  return state.voters.length === 1 ? "only voter" : "voter";
}

/**
 * A cluster may get stuck only if a member stays down, or only on one request. The steps that the liveness
 * check took do not count, because shrinking cannot remove those that the bug does not need.
 */
function listLivenessConditions({ down, tasks }: SavedRecovery): string[] {
  const goals = tasks.map((goal) => `liveness goal: ${goal}`);
  return down.length > 0 ? [...goals, "a member stays down"] : goals;
}
