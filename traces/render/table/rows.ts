/**
 * Builds the rows of a counterexample's table. Besides its events, it has remarks, like the last three here:
 *
 *     5  b votes for a
 *          on MsgVote {term 1}; lead was none
 *     *  own: {hasTimer false}, on which a later step depends
 *        never delivered: MsgPreVote (a to c), MsgVoteResp (2 links)
 */

import { chunk, countBy, groupBy, sortBy, uniq } from "es-toolkit";

import type { TraceStep } from "#traces/format/documents.ts";
import { describeCircumstances, describeDifferences } from "#traces/render/differing-steps.ts";
import { receivedMessageOf } from "#traces/render/messages.ts";
import type { MemberStatesByName, TimelineStep } from "#traces/render/timeline.ts";
import { formatList } from "#traces/util/format.ts";
import type { Row } from "./layout.ts";
import type { TableEvent } from "./table-events.ts";

/** The label of a row that says how the step above it differs from the base. */
export const differenceLabel = "*";

export const createRemark = (text: string, label = ""): Row => ({ kind: "remark", label, text });

/** Returns the row of the initial states, and a remark for each member that lacks a link. */
export function listStartRows(initial: MemberStatesByName): Row[] {
  const rows: Row[] = [{ kind: "states", label: "0", timeMs: 0, text: "start", after: initial }];
  for (const [name, { isolated, broken = [] }] of initial) {
    const peers = isolated ? "any member" : broken.map(({ to }) => to).join(", ");
    if (peers !== "") rows.push(createRemark(`${name} cannot reach ${peers}`));
  }
  return rows;
}

/**
 * Returns a row for each event, followed by its differences from the base.
 *
 * A module may differ in the same way on every tick. So a difference is told once, and an event that was
 * listed only for its difference is left out when it recurs, even with other values.
 */
export function listEventRows(events: readonly TableEvent[]): Row[] {
  const rows: Row[] = [];
  const told = new Set<string>();
  for (const event of events) {
    const { first, text, isRoutine } = event;
    const { differs } = first.traceStep;
    if (differs === undefined) {
      rows.push(createEventRow(event));
      continue;
    }

    const differences = describeDifferences(first.traceStep).join("; ");
    const key = `${text} ${isRoutine ? differs.join() : differences}`;
    if (told.has(key)) {
      if (!isRoutine) rows.push(createEventRow(event));
      continue;
    }
    told.add(key);

    rows.push(createEventRow(event));
    const circumstances = describeCircumstances(first);
    if (circumstances !== "") rows.push(createRemark(`  ${circumstances}`));
    rows.push(createRemark(differences, differenceLabel));
  }
  return rows;
}

const createEventRow = ({ first, last, steps, text }: TableEvent): Row => ({
  kind: "event",
  label: `${last.index + 1}`,
  steps,
  timeMs: first.traceStep.timeMs,
  text,
  before: first.before,
  after: last.after,
});

/** Returns one row for the whole lead-in of a cycle (see cycle.ts), if there is one. */
export function summarizeLeadIn(events: readonly TableEvent[]): Row[] {
  const last = events.at(-1)?.last;
  if (last === undefined) return [];
  return [
    {
      kind: "event",
      label: `${last.index + 1}`,
      steps: events.flatMap(({ steps }) => steps),
      timeMs: last.traceStep.timeMs,
      text: `after ${events.length} events like those below`,
      before: null,
      after: last.after,
    },
  ];
}

/** Returns one remark for the losses without a row, as in "lost messages: 4 from a to b (steps 3 to 19)". */
export function summarizeLosses(steps: readonly TimelineStep[]): Row[] {
  const losses = steps.flatMap(({ index, events: [input] }) =>
    input?.kind === "routineLoss" ? { ...input.message, stepNumber: index + 1 } : [],
  );
  if (losses.length === 0) return [];

  const parts = Object.entries(groupBy(losses, ({ from }) => from)).map(([sender, lost]) => {
    const receivers = formatList(uniq(lost.map(({ to }) => to)).sort());
    const [first, last] = [lost[0]!.stepNumber, lost.at(-1)!.stepNumber];
    const when = first === last ? `step ${first}` : `steps ${first} to ${last}`;
    return `${lost.length} from ${sender} to ${receivers} (${when})`;
  });
  return [createRemark(`lost messages: ${parts.join("; ")}`)];
}

const maxTypesPerRemark = 4;

/** Returns remarks on the messages that were sent but never arrived, those of the rarest types first. */
export function listUndelivered(steps: readonly TraceStep[]): Row[] {
  const sent = steps.flatMap((step) => step.sent);
  const deliveredIds = new Set(steps.map((step) => receivedMessageOf(step)?.id));
  const sentPerType = countBy(sent, ({ type }) => type);
  const undelivered = sortBy(
    sent.filter(({ id }) => !deliveredIds.has(id)),
    [({ type }) => sentPerType[type]],
  );

  const parts = Object.entries(groupBy(undelivered, ({ type }) => type)).map(([type, messages]) => {
    const links = uniq(messages.map(({ from, to }) => `${from} to ${to}`));
    return links.length > 1 ? `${type} (${links.length} links)` : `${type} (${links[0]})`;
  });
  return chunk(parts, maxTypesPerRemark).map((some) =>
    createRemark(`never delivered: ${some.join(", ")}`),
  );
}
