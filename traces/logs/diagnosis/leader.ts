/** Who leads when the logs end. Terms decide, not clocks, and a member's log speaks only for that member. */

import { quorumOf } from "../ingest/members.ts";
import type { History } from "../history/history.ts";
import type { MemberSummary } from "../history/member-summary.ts";
import type { Answer } from "../../schema/explanation.ts";
import { electionMsOf, endsEarly } from "./outages.ts";

export type Leader = Answer["leader"];

/** By id. */
export function leaderOf(views: readonly MemberSummary[], history: History): Leader {
  const electionMs = electionMsOf(history);
  const led = views
    .filter((view) => view.lead != null && isStill(view, views, electionMs))
    .toSorted((one, other) => (other.term ?? 0) - (one.term ?? 0))[0];
  if (led?.lead != null) return { state: "leads", member: led.lead, term: led.term || null };
  // Only a member that has a leader logs a lease.
  const parsed = views.find(({ lead }) => lead === undefined)?.member.raft.at(-1)?.parsed;
  if (parsed?.kind === "leaseNotExpired")
    return { state: "leads", member: null, term: parsed.fields.term };
  if (views.some((view) => view.lead === undefined && isHealthy(view)))
    return { state: "leads", member: null, term: null };
  return {
    state: hasNoQuorum(views, history, electionMs) ? "none" : "unknown",
    member: null,
    term: null,
  };
}

/** Does its last line about requests say that they are served? */
export function isHealthy({ member, hasEnded, contacts }: MemberSummary): boolean {
  const last = member.server.findLast(
    ({ event: { kind } }) => kind === "healthy" || kind === "requestFailed",
  );
  const isLostSince = contacts.some(
    ({ to, from }) => to === null && from.line.order > (last?.order ?? 0),
  );
  return !hasEnded && last?.event.kind === "healthy" && !isLostSince;
}

/** Does the member still follow this leader, or does a later line contradict that? */
function isStill(
  view: MemberSummary,
  views: readonly MemberSummary[],
  electionMs: number,
): boolean {
  const { lead, term, member, hasEnded, contacts, last, delays } = view;
  const own = views.find((one) => one.member.id === lead);
  if (lead === member.id) {
    const late = delays.findLast(({ of }) => of === "heartbeat");
    // While a leader stood still, the others may have elected another one.
    const isLate = term === null && (late?.tookMs ?? 0) >= electionMs;
    return !hasEnded && !isLate;
  }
  if (own !== undefined && (own.term ?? 0) >= (term ?? 0) && own.lead !== lead) return false;
  if (own?.hasEnded === true) return false;
  const lost = contacts.find(({ peer, to }) => peer === lead && to === null);
  if (lost?.from.ms == null || last?.ms == null) return lost === undefined;
  // It would have campaigned by now if it had heard nothing.
  return last.ms - lost.from.ms > 2 * electionMs;
}

/** Consul and Nomad: it has never known any voter. */
const isNotBootstrapped = ({ member, lead }: MemberSummary): boolean =>
  lead == null && member.server.some(({ event }) => event.kind === "notBootstrapped");

/** Do so many members follow nobody that the rest is no quorum? */
function hasNoQuorum(
  views: readonly MemberSummary[],
  { clusterSize }: History,
  electionMs: number,
): boolean {
  if (views.length > 1 && views.every(isNotBootstrapped)) return true;
  if (clusterSize === null) return false;
  const leaderless = views.filter(
    (view) =>
      view.isVoter &&
      (view.hasEnded || (view.lead === null && !endsEarly(view, views, electionMs))),
  );
  const quorum = quorumOf(clusterSize);
  return clusterSize - leaderless.length < quorum;
}
