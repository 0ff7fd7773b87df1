/** Gives the advice that follows from the logs alone. No step in it can lose data. */

import { quorumSize } from "../../../model/raft/quorum.ts";
import type { LastMemberState, OutageCause } from "../../../traces/format/incident.ts";
import { inferPreVote } from "../conformance/validate.ts";
import type { LogAnalysis } from "./analysis.ts";
import { findMinority } from "./contact.ts";

/** Says which members a quorum needs, if the logs end without one. `states` is keyed by ID. */
export function adviseOnQuorum(
  states: ReadonlyMap<string, LastMemberState>,
  logs: LogAnalysis,
): string | null {
  const { nameOf, formatNames, leader, lastMs, failoverMs } = logs;
  const voters = logs.listVoters(Infinity) ?? [...states.keys()];
  const gone = voters.filter((id) =>
    ["down", "unreachable"].some((state) => state === states.get(id)?.state),
  );
  const size = logs.listVoters(Infinity)?.length ?? logs.history.clusterSize;
  if (leader.state === "leads") return null;
  if (size === null)
    return gone.length > 1 ? `Bring back ${formatNames(gone)}, with their data.` : null;
  const needed = quorumSize(size) - (size - gone.length);
  if (needed > 0) {
    let who = formatNames(gone);
    if (needed === 1) who = gone.map(nameOf).sort().join(" or ");
    else if (needed < gone.length) who = `${needed} of ${who}`;
    return `Bring back ${who}, with ${needed === 1 ? "its" : "their"} data: a quorum is ${quorumSize(size)} of ${size}.`;
  }
  // No line shows that the others failed, but a member has campaigned for a while without a quorum.
  const period = { startMs: lastMs - failoverMs, endMs: lastMs };
  const waiting = logs.leaderless.filter(
    ({ member, campaigns, endMs }) =>
      endMs === Infinity && campaigns.length > 1 && !gone.includes(member),
  );
  const groups = waiting.map(({ member }) => findMinority(member, period, logs));
  if (groups.length === 0 || groups.some(({ length }) => length === 0)) return null;
  const others = formatNames(voters.filter((id) => !groups[0]!.includes(id)));
  if (others === "") return null;
  return `Bring back or reconnect ${others}, from which ${formatNames(groups[0]!)} got no answer: a quorum is ${quorumSize(size)} of ${size}.`;
}

const needsQuorum = "PreVote does not help here: no leader can be elected without a quorum.";
const needsElection =
  "PreVote does not prevent this: a leader that is gone or unheard must be replaced.";

const effectsOfPreVote: Record<OutageCause["kind"], string> = {
  fatalError: "PreVote does not help against a fatal error.",
  quorumDown: needsQuorum,
  quorumUnreachable: needsQuorum,
  transfer: "PreVote does not help here: a leadership transfer skips the pre-vote.",
  higherTerm:
    "PreVote addresses this kind of cause, since a member that cannot win keeps its term. It needs etcd 3.4 or later, with --pre-vote on every member.",
  leaderDown: needsElection,
  leaderStalled: needsElection,
  leaderLostQuorum: needsElection,
  leaderSilent:
    "PreVote does not prevent this if the leader failed. It helps only if a quorum still heard the leader.",
  unknown:
    "PreVote helps only if a member with a higher term deposed the leader, which these logs do not show.",
};

/** Says whether PreVote addresses a kind of cause in general. */
export function adviseOnPreVote({ kind }: OutageCause, { history }: LogAnalysis): string {
  const isOn = history.members.every((member) => inferPreVote([member]));
  return `${effectsOfPreVote[kind]} This was not checked by the model.${isOn ? " The logs show that PreVote is on." : ""}`;
}
