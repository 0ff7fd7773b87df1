/**
 * Builds the rows of a counterexample's table. Besides the events, there are remarks on what a module
 * did differently from its base variant, and on messages that never arrived:
 *
 *     5  b votes for a.
 *     *  Differs from the base variant: vote is a (base: none)
 *        Context: on MsgVote {term 1}; lead was none
 *        Never delivered: MsgPreVote (a to c), MsgVoteResp (2 links)
 */

import { chunk, countBy, groupBy, sortBy, uniq } from "es-toolkit";

import type { TraceStep } from "#traces/format/documents.ts";
import { describeStepContext, describeDeparturesFromBase } from "#traces/render/differing-steps.ts";
import { receivedMessageOf } from "#traces/render/messages.ts";
import type { MemberStatesByName } from "#traces/render/timeline.ts";
import type { TraceTimelineStep } from "#traces/render/trace-timeline.ts";
import { formatList } from "#traces/util/format.ts";
import { createRemark, createStateRows, type TableRow } from "#traces/render/table/layout.ts";
import type { TableEvent } from "./table-events.ts";

/** Returns the initial states, and a remark for each member with a broken link. */
export function listInitialRows(initial: MemberStatesByName): TableRow[] {
  const remarks = [...initial].flatMap(([name, { isolated, broken = [] }]) => {
    const peers = isolated ? "any member" : formatList(broken.map(({ to }) => to));
    return peers === "" ? [] : createRemark(`${name} cannot reach ${peers}.`);
  });
  return [...createStateRows("Initial state", initial), ...remarks];
}

/** An event with its position in the table, counted from 1. */
export interface NumberedEvent extends TableEvent {
  readonly number: number;
  /** Whether it belongs to the cycle of a lasso. */
  readonly repeats: boolean;
}

/** Returns a row for each event, followed by its differences from the base unless an earlier row has the same. */
export function listEventRows(events: readonly NumberedEvent[]): TableRow[] {
  const rows: TableRow[] = [];
  const listed = new Set<string>();
  for (const event of events) {
    const { first, text } = event;
    rows.push(createEventRow(event));
    if (first.traceStep.differs === undefined) continue;

    const differences = describeDeparturesFromBase(first.traceStep).join("; ");
    const key = `${text} ${differences}`;
    if (listed.has(key)) continue;
    listed.add(key);

    rows.push(createRemark(`Differs from the base variant: ${differences}`, "*"));
    const context = describeStepContext(first);
    if (context !== "") rows.push(createRemark(`Context: ${context}`));
  }
  return rows;
}

const createEventRow = ({ number, first, last, text }: NumberedEvent): TableRow => ({
  kind: "event",
  label: String(number),
  timeMs: first.traceStep.timeMs,
  text: `${text}.`,
  before: first.before,
  after: last.after,
});

/** Returns one remark for the losses without a row, as in "Lost messages: 4 from a to b (after event 3)". */
export function summarizeLosses(
  steps: readonly TraceTimelineStep[],
  events: readonly NumberedEvent[],
): TableRow[] {
  const losses = steps.flatMap(({ index, events: [input] }) =>
    input?.kind === "routineLoss" ? { ...input.message, step: index } : [],
  );
  if (losses.length === 0) return [];

  const parts = Object.entries(groupBy(losses, ({ from }) => from)).map(([sender, lost]) => {
    const receivers = formatList(uniq(lost.map(({ to }) => to)).sort());
    const previous = events.findLast(({ last }) => last.index < lost[0]!.step);
    const when = previous === undefined ? "from the start" : `after event ${previous.number}`;
    return `${lost.length} from ${sender} to ${receivers} (${when})`;
  });
  return [createRemark(`Lost messages: ${parts.join("; ")}`)];
}

const maxTypesPerRemark = 4;

/** Returns remarks on the messages that were sent but never arrived, those of the rarest types first. */
export function listUndelivered(steps: readonly TraceStep[]): TableRow[] {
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
    createRemark(`Never delivered: ${some.join(", ")}`),
  );
}
