/**
 * Divides each member's history into the spans that a diagram draws in its lane. For example, a member
 * may be a follower in term 1 until step 4, a candidate in term 2 until step 9, and then the leader.
 */

import { pick } from "es-toolkit";

import type { PartialMemberState } from "#traces/format/election-events.ts";
import { isLearner } from "#traces/render/member-state.ts";
import type { ChartTimeline, ExecutionTimeline } from "#traces/render/timeline.ts";
import { readTimers } from "#traces/render/timers.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";

export interface SequenceDiagramLane {
  readonly name: string;
  readonly bands: readonly StepSpan<RoleBand>[];
  readonly leads: readonly StepSpan<KnownLeader>[];
}

/**
 * A range of steps in which a value is constant. The value is set by step `from` and changed by
 * step `to`. `from` is -1 if the value comes from the initial state.
 */
export interface StepSpan<Value> {
  readonly from: number;
  readonly to: number;
  readonly value: Value;
}

export type RoleBand = Pick<PartialMemberState, "term" | "role" | "up" | "version"> & {
  readonly isLearner: boolean;
};

export interface KnownLeader {
  /** The member that is believed to be the leader. */
  readonly lead: string;
  /** True if that member was not elected in this term. */
  readonly isFalse: boolean;
  /** True while the follower ignores vote requests because of the leader's lease. */
  readonly hasLease: boolean;
}

/**
 * Computes, for each member, the spans of steps in which its role and its known leader are
 * constant.
 */
export function buildSequenceDiagramLanes(timeline: ExecutionTimeline): SequenceDiagramLane[] {
  const falseLeads = timeline.steps
    .flatMap(({ events }) => events)
    .flatMap((event) => (event.kind === "falseLead" ? event : []));
  const keys = new Set(falseLeads.map(({ member, term, lead }) => `${member} ${term} ${lead}`));
  return timeline.members.map(({ name }) => {
    const leads = splitIntoConstantSpans(timeline, name, ({ lead, up, term }, index) => {
      if (lead == null || up === false) return null;
      const hasLease = Boolean(readTimers(timeline, index, name)?.lease);
      return { lead, isFalse: keys.has(`${name} ${term} ${lead}`), hasLease };
    });
    const bands = splitIntoConstantSpans(timeline, name, (state) => ({
      ...pick(state, ["term", "role", "version"]),
      up: state.up ?? true,
      isLearner: isLearner(name, state),
    }));
    const known = leads.flatMap(({ value, ...span }) => (value ? { ...span, value } : []));
    return { name, bands, leads: known };
  });
}

/** Splits a member's history into maximal spans in which `valueOf` is constant. */
export function splitIntoConstantSpans<Value>(
  { initial, steps }: ChartTimeline,
  name: string,
  valueOf: (fields: PartialMemberState, index: number) => Value,
): readonly StepSpan<Value>[] {
  const spans: StepSpan<Value>[] = [];
  let fields = initial.get(name) ?? {};
  let [from, value] = [-1, valueOf(fields, -1)];
  for (const { index, after } of steps) {
    const current = after.get(name) ?? {};
    if (current === fields) continue;
    fields = current;
    const next = valueOf(current, index);
    if (isJsonEqual(value, next)) continue;
    spans.push({ from, to: index, value });
    [from, value] = [index, next];
  }
  return [...spans, { from, to: steps.length, value }];
}
