/** Describes the steps of a trace that belong to client reads (the ReadIndex protocol). */

import type { Trace, TraceStep } from "../format/documents.ts";
import type { PartialMemberState } from "../format/election-events.ts";
import type { TimelineEvent } from "./timeline.ts";

type ReadRequestLabels = ReadonlyMap<string, string>;

/**
 * Assigns the labels A, B, C and so on to the read requests of a trace, in order. The result is
 * keyed by each request's ReadIndex context.
 */
export function labelReadRequests({ steps }: Trace): ReadRequestLabels {
  const contexts = steps.flatMap(({ action }) => ("context" in action ? [action.context] : []));
  return new Map([...new Set(contexts)].map((id, i) => [id, String.fromCharCode(65 + (i % 26))]));
}

/** Returns the read event of a step, or null if the step is not part of a read. */
export function deriveClientReadEvent(
  { action, member, sent }: TraceStep,
  [before, after]: readonly [PartialMemberState, PartialMemberState],
  requests: ReadRequestLabels,
): TimelineEvent | null {
  const wasWaiting = action.kind === "read" || (before.serverReads?.waiting.length ?? 0) > 0;
  const isAnswered = wasWaiting && after.serverReads?.waiting.length === 0;
  const suffix =
    isAnswered && before.lead === after.lead
      ? `${describeSend(sent)}, and responds to the client`
      : describeSend(sent);
  const toEvent = (text: string): TimelineEvent => ({ kind: "read", member, text: text + suffix });
  if (action.kind === "read" || action.kind === "retryRead") {
    const request = `request ${requests.get(action.context) ?? action.context}`;
    const isResend = before.serverReads?.waiting.includes(action.context) === true;
    const retry = `times out waiting for a read index and ${isResend ? "resends" : "sends"} ${request}`;
    return toEvent(action.kind === "read" ? `receives a client read (${request})` : retry);
  }
  if (action.kind !== "deliver" || action.message.context === undefined) return null;
  const { type, from: sender, context } = action.message;
  const request = requests.has(context)
    ? `request ${requests.get(context) ?? ""}`
    : "the pending read requests";
  switch (type) {
    case "MsgReadIndex":
      return toEvent(`receives ${request} from ${sender}`);
    case "MsgReadIndexResp":
      return toEvent(`receives ${sender}'s response to ${request}`);
    case "MsgHeartbeat":
      return toEvent(`receives ${sender}'s heartbeat for ${request}`);
    case "MsgHeartbeatResp":
      return toEvent(`receives ${sender}'s heartbeat response for ${request}`);
    default:
      return null;
  }
}

/**
 * Returns a clause such as ", and acknowledges it" that describes the read-related message in
 * `sent`, or "" if there is none.
 */
function describeSend(sent: TraceStep["sent"]): string {
  const [first] = sent.filter(
    ({ type, context }) => context !== undefined || type === "MsgReadIndex",
  );
  switch (first?.type) {
    case "MsgReadIndex":
      return `, and forwards it to leader ${first.to}`;
    case "MsgReadIndexResp":
      return `, and responds to ${first.to}`;
    case "MsgHeartbeat":
      return ", and sends heartbeats to confirm its leadership";
    case "MsgHeartbeatResp":
      return ", and acknowledges it";
    default:
      return "";
  }
}
