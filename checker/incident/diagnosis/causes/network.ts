/**
 * Refines the cause of an outage with the errors on the members' connections (*broken links*).
 *
 *     b is starting a new election at term 2
 *     health check for peer a could not connect: x509: certificate has expired
 *
 * Raft's line shows only that the leader, a, fell silent. An error such as this one says why, and can
 * replace that cause. A vaguer error, such as a timeout, is usually just added to the cause as evidence.
 */

import type { BrokenLink } from "#checker/incident/diagnosis/broken-links.ts";
import { sliceByTime } from "#traces/logs/history/intervals.ts";
import type { Cause } from "./cause.ts";
import type { OutageContext } from "./context.ts";
import { findDecisiveLinks, findLeaderLinks } from "./outage-links.ts";

/** Adds the errors on the members' connections to a cause, or replaces it if they say more. */
export function addBrokenLinks(cause: Cause, context: OutageContext): Cause {
  if (!mayComeFromNetwork[cause.kind]) return cause;
  // A leader that a message deposed was in contact, even if the line with that message is missing.
  if (cause.sign === "laterTerm") return cause;

  const links = findDecisiveLinks(context.outage, context.logs);
  if (links.length === 0) {
    const isLeaderOutOfReach = cause.kind === "leaderSilent" || cause.kind === "leaderLostQuorum";
    return isLeaderOutOfReach ? addLeaderLinks(cause, context) : cause;
  }
  if (!areBetterCause(links, cause, context)) return { ...cause, links };
  const members = links.map(({ peer }) => peer);
  return { kind: "peersUnreachable", sign: "brokenLinks", members, lines: [], links };
}

/** Whether errors on connections can have any bearing on a kind of cause. */
const mayComeFromNetwork: Readonly<Record<Cause["kind"], boolean>> = {
  fatalError: false,
  quorumDown: true,
  peersUnreachable: false,
  transfer: false,
  higherTerm: false,
  leaderDown: true,
  leaderStalled: false,
  leaderLostQuorum: true,
  leaderSilent: true,
  unknown: true,
};

function areBetterCause(links: readonly BrokenLink[], cause: Cause, { outage }: OutageContext) {
  // The leader's exit stays the cause. The links only explain why no successor was elected.
  if (cause.kind === "leaderDown") return false;
  // An error such as a rejected certificate shows that the peer was neither down nor paused.
  if (links.every(({ error }) => error.isPeerRunning)) return true;
  // Any error says more than "unknown", except that connections to a stalled leader time out too.
  const mayBeStall = links.every(
    ({ peer, error }) => peer === outage.previous?.leader && error.reason === "timeout",
  );
  return cause.kind === "unknown" && !mayBeStall;
}

/** Adds the errors on the connections with a leader that fell silent or lost its quorum. */
function addLeaderLinks(cause: Cause, { outage, logs }: OutageContext): Cause {
  const links = findLeaderLinks(outage, logs);
  const [firstLink] = links;
  if (firstLink === undefined) return cause;
  if (cause.sign !== "timeout") return { ...cause, links };

  // Connections to a paused leader time out too. Only a line of Raft that the leader wrote during its
  // silence shows that it was running, and thus that the network failed.
  const leaderLines = logs.summaries.get(outage.previous!.leader)?.events ?? [];
  const untilMs = Math.min(outage.endMs + logs.reactionMs, firstLink.timeMs - logs.reactionMs);
  const [signOfLife] = sliceByTime(leaderLines, outage.startMs + logs.reactionMs, untilMs);
  if (signOfLife?.line.source !== "raft") return { ...cause, links };
  return { ...cause, sign: "unheardLeader", lines: [...cause.lines, signOfLife], links };
}
