/**
 * Finds the members that a failure involves. A saved run has only the sentence of the invariant that failed,
 * so its states go through the checks of the search again.
 */

import { omit, range } from "es-toolkit";

import {
  readMemberState,
  unstartedState,
  type MemberState,
} from "#checker/real-code/run/member-state.ts";
import { RaftChecks } from "#checker/real-code/run/raft-checks.ts";
import type { InvolvedMember } from "#traces/format/involved-member.ts";
import type { ShownRun } from "./steps.ts";

/** Returns none if the property is not about terms, votes or logs. */
export function recheckRun({ property, setup, start, steps }: ShownRun): readonly InvolvedMember[] {
  let found: readonly InvolvedMember[] | undefined;
  const checks = new RaftChecks((failed, _reason, _variety, involved) => {
    if (failed === property) found ??= involved;
  });

  const states = new Map<number, MemberState>();
  const stalled = new Set<number>();
  for (const step of [{ op: "restart", member: 0, outcomes: start } as const, ...steps]) {
    if (step.op === "stall") stalled.add(step.member);
    if (step.op === "sync" || step.op === "restart") stalled.delete(step.member);
    for (const { member, state, sent = [] } of step.outcomes) {
      const before = states.get(member) ?? unstartedState;
      const after = state ? readMemberState(omit(state, ["jobs"]), before, 0) : before;
      states.set(member, after);
      const op = member === step.member ? step.op : "disconnect";
      checks.check(op, member, before, after, sent.length > 0 && !stalled.has(member));
    }
  }
  const voters = range(1, setup.voters + 1).map((id) => states.get(id) ?? unstartedState);
  checks.checkMajority(voters);
  return found ?? [];
}
