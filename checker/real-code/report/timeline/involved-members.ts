/**
 * Finds the conflicting facts behind a failure, such as "n2 leads term 1" and "n3 leads term 1".
 *
 * Reports use those facts to point at the steps that conflict. A saved run stores only a sentence about
 * them, so we pass its states through the same checks as the search did.
 */

import { omit, range } from "es-toolkit";

import {
  readMemberState,
  unstartedState,
  type MemberState,
} from "#checker/real-code/run/member-state.ts";
import { RaftChecks } from "#checker/real-code/run/raft-checks.ts";
import { isRestartOp } from "#checker/real-code/run/schedule.ts";
import type { InvolvedMember } from "#traces/format/involved-member.ts";
import type { ShownRun } from "./steps.ts";

/** Returns no facts if the property is not about terms, votes or logs. */
export function recheckRun({ property, setup, start, steps }: ShownRun): readonly InvolvedMember[] {
  let found: readonly InvolvedMember[] | undefined;
  const checks = new RaftChecks((failed, _reason, _signature, involved) => {
    if (failed === property) found ??= involved;
  });

  const states = new Map<number, MemberState>();
  const stalled = new Set<number>();
  for (const step of [{ op: "restart", member: 0, outcomes: start } as const, ...steps]) {
    if (step.op === "stall") stalled.add(step.member);
    if (step.op === "sync" || isRestartOp(step.op)) stalled.delete(step.member);
    for (const { member, state, sent = [] } of step.outcomes) {
      const before = states.get(member) ?? unstartedState;
      const after = state ? readMemberState(omit(state, ["jobs"]), before, 0) : before;
      states.set(member, after);
      // Another member has an outcome only if it reacts to the step, usually to a broken connection.
      const op = member === step.member ? step.op : "disconnect";
      checks.check(op, member, before, after, sent.length > 0 && !stalled.has(member));
    }
  }
  const voters = range(1, setup.voters + 1).map((id) => states.get(id) ?? unstartedState);
  checks.checkMajority(voters);
  return found ?? [];
}
