/**
 * Finds, for each message that a member logged as received, the step that sent it.
 *
 * The causal order of a history (see causal-order.ts) contains only the edges that can be derived
 * from term numbers. It has no edges for pre-votes. It also links a MsgAppResp to the line at which
 * the sender entered the term, which can be long before the response was sent. A sequence diagram
 * must show the step that actually sent each message, so this file uses timestamps to find that
 * step.
 */

import { compact, minBy } from "es-toolkit";

import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import {
  isRaftHistoryEvent,
  type HistoryEvent,
  type CausallyOrderedEvents,
} from "#traces/logs/history/causal-order.ts";
import { readReceipt } from "#traces/logs/history/message-edges.ts";
import type { SequenceDiagramMessage } from "#traces/render/timeline.ts";

/** The log lines that a member printed while handling one tick or message. */
export type LogLinesOfStep = readonly [HistoryEvent, ...HistoryEvent[]];

/** What the receiver's line says about a message. */
type LoggedMessage = Pick<SequenceDiagramMessage, "from" | "type" | "term" | "outcome" | "reject">;

interface OrderedStep {
  readonly group: LogLinesOfStep;
  /** The message that the step receives, with member IDs in place of names. */
  readonly received: SequenceDiagramMessage | null;
}

interface PendingStep {
  readonly group: LogLinesOfStep;
  readonly member: string;
  readonly receipt: (LoggedMessage & { readonly line: HistoryEvent["line"] }) | null;
  /** The messages that the step sends, as "TYPE RECEIVER". A broadcast has the receiver "*". */
  readonly sends: readonly string[];
  /** The step's index in the ordered output, or null if it has not been added yet. */
  index: number | null;
}

/**
 * The maximum time between a send and a receipt that are paired by their timestamps. It allows for
 * timestamps with a resolution of one second.
 */
const pairingWindowMs = 1000;
/** How many of the sender's upcoming steps are searched for the one that sent a message. */
const maxLookahead = 8;

/**
 * Orders steps so that every message is sent before it is received. The order of each member's
 * steps and the edges in `sentBy` are preserved. A step that receives a message is delayed only as
 * far as necessary.
 */
export function orderStepsCausally(
  groups: readonly LogLinesOfStep[],
  sentBy: CausallyOrderedEvents["senderByLine"],
): readonly OrderedStep[] {
  // Each stack holds a member's remaining steps, with the next one on top.
  const stacks = new Map<string, PendingStep[]>();
  const stepByLine = new Map<HistoryEvent["line"] | undefined, PendingStep>();
  for (const step of groups.map(toPendingStep).reverse()) {
    const stack = stacks.get(step.member) ?? [];
    stack.push(step);
    stacks.set(step.member, stack);
    for (const { line } of step.group) stepByLine.set(line, step);
  }
  // Maps "SENDER TYPE RECEIVER" to the latest step that sent such a message. The entry is removed
  // when the message is received.
  const inFlight = new Map<string, PendingStep>();

  const findCause = ({ receipt }: PendingStep): PendingStep | undefined =>
    receipt === null ? undefined : stepByLine.get(sentBy.get(receipt.line));

  const findSender = (step: PendingStep): PendingStep | undefined => {
    if (step.receipt === null) return undefined;
    const { from, type } = step.receipt;
    const key = `${type} ${step.member}`;
    const distanceMs = ({ group }: PendingStep): number =>
      Math.abs((group[0].ms ?? 0) - (step.group[0].ms ?? 0));
    const cause = findCause(step);
    if (cause?.sends.includes(key)) return cause;
    if (cause?.sends.includes(`${type} *`) && distanceMs(cause) <= pairingWindowMs) return cause;
    const upcoming = stacks
      .get(from)
      ?.slice(-maxLookahead)
      .findLast(({ sends }) => sends.includes(key));
    const senders = compact([inFlight.get(`${from} ${key}`), upcoming])
      .filter((sender) => distanceMs(sender) <= pairingWindowMs)
      .filter(({ index }) => (index ?? Infinity) >= (cause?.index ?? 0));
    return minBy(senders, distanceMs);
  };

  const ordered: OrderedStep[] = [];
  for (;;) {
    const heads = [...stacks.values()].flatMap((stack) => stack.slice(-1));
    heads.sort((a, b) => a.group[0].position - b.group[0].position);
    const enabled = heads.filter((head) => findCause(head)?.index !== null);
    // If every step is blocked, a pairing by timestamps was wrong or the logs contradict each
    // other. In that case, take the earliest step that respects the causal order or, if there is
    // none, the earliest step.
    const step = enabled.find((head) => findSender(head)?.index !== null) ?? enabled[0] ?? heads[0];
    if (step === undefined) return ordered;

    let received: SequenceDiagramMessage | null = null;
    if (step.receipt !== null) {
      const { line, ...message } = step.receipt;
      const sendStep = findSender(step)?.index ?? null;
      received = {
        ...message,
        to: step.member,
        isRoutine: false,
        sendStep: sendStep ?? ordered.length,
        endStep: ordered.length,
        // etcd logs a send only for vote requests and responses.
        isSendInferred: sendStep === null || !message.type.includes("Vote"),
      };
      inFlight.delete(`${message.from} ${message.type} ${step.member}`);
    }
    for (const key of step.sends) {
      inFlight.set(`${step.member} ${key}`, step);
      // A response that was sent earlier cannot answer this request.
      const [type, to] = key.split(" ");
      for (const peer of to === "*" ? stacks.keys() : [to])
        inFlight.delete(`${peer} ${type}Resp ${step.member}`);
    }
    stacks.get(step.member)?.pop();
    step.index = ordered.length;
    ordered.push({ group: step.group, received });
  }
}

function toPendingStep(group: LogLinesOfStep): PendingStep {
  const member = group[0].member.id;
  const lines = group.filter(isRaftHistoryEvent).map(({ line }) => line);
  const [receipt = null] = lines.flatMap((line) => {
    const message = parseReceipt(line.parsed);
    return message === null || message.from === member ? [] : [{ ...message, line }];
  });
  const sends = lines.flatMap((line) => parseSend(line.parsed) ?? []);
  if (receipt?.type === "MsgApp" && receipt.outcome === "delivered")
    sends.push(`MsgAppResp ${receipt.from}`);
  return { group, member, receipt, sends, index: null };
}

function parseSend({ kind, fields }: ParsedRaftLine): string | null {
  if (kind === "sentVoteRequest") return `${fields.type} ${fields.to}`;
  if (kind === "castVote" || kind === "rejectedVote") return `${fields.type}Resp ${fields.from}`;
  return kind === "becameLeader" ? "MsgApp *" : null;
}

function parseReceipt(parsed: ParsedRaftLine): LoggedMessage | null {
  const receipt = readReceipt(parsed);
  if (receipt === null) return null;
  const outcome = ["lowerTerm", "leaseNotExpired"].includes(parsed.kind) ? "ignored" : "delivered";
  const reject =
    parsed.kind === "receivedVote" ? false : parsed.kind === "receivedVoteRejection" || null;
  const { from, type, term } = receipt;
  // The first message that a new leader sends is a MsgApp.
  return { from, type: type ?? "MsgApp", term: term ?? 0, outcome, reject };
}
