/** Describes the steps of a trace that belong to client reads (the ReadIndex protocol). */

import type { Trace, TraceStep } from "../formats/document.ts";
import type { Fields } from "../history/life.ts";
import type { Fact } from "./story.ts";

/** Maps the context of each read request to a letter, in the order of the requests. */
export type Requests = ReadonlyMap<string, string>;

export function requestsIn({ steps }: Trace): Requests {
  const asked = steps.flatMap(({ action }) => ("context" in action ? [action.context] : []));
  return new Map([...new Set(asked)].map((id, at) => [id, String.fromCharCode(65 + (at % 26))]));
}

/** Returns the read event of a step, or null if the step is not part of a read. */
export function readFact(
  { action, member, sent }: TraceStep,
  [was, is]: readonly [Fields, Fields],
  requests: Requests,
  nameOf: (node: number) => string,
): Fact | null {
  const wasWaiting = action.kind === "read" || (was.reading?.waiting.length ?? 0) > 0;
  const isAnswered = wasWaiting && is.reading?.waiting.length === 0;
  const goesOn = isAnswered && was.lead === is.lead ? `${followUp(sent)}, and responds to the client` : followUp(sent);
  const fact = (says: string): Fact => ({ kind: "read", member, says: says + goesOn });
  if (action.kind === "read" || action.kind === "readAgain") {
    const request = `request ${requests.get(action.context) ?? action.context}`;
    const isOld = was.reading?.waiting.includes(action.context) === true;
    const again = `times out waiting for a read index and ${isOld ? "resends" : "sends"} ${request}`;
    return fact(action.kind === "read" ? `receives a client read (${request})` : again);
  }
  if (action.kind !== "deliver" || action.message.context === "") return null;
  const { type, from, context } = action.message;
  const request = requests.has(context) ? `request ${requests.get(context) ?? ""}` : "its pending reads";
  const sender = nameOf(from);
  switch (type) {
    case "MsgReadIndex":
      return fact(`receives ${request} from ${sender}`);
    case "MsgReadIndexResp":
      return fact(`receives ${sender}'s response to ${request}`);
    case "MsgHeartbeat":
      return fact(`receives ${sender}'s heartbeat for ${request}`);
    case "MsgHeartbeatResp":
      return fact(`receives ${sender}'s heartbeat response for ${request}`);
    default:
      return null;
  }
}

/** Describes the read message that the step sends, as a trailing clause, or returns "". */
function followUp(sent: TraceStep["sent"]): string {
  const [first] = sent.filter(({ type, context }) => context !== undefined || type === "MsgReadIndex");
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
