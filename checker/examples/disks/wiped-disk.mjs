// The last member may once restart with an empty disk. It then votes for anyone, and so can elect a leader
// that lacks a committed entry (nats-server#7038).
//
// The wiped member breaks four invariants by itself. To see what it does to the cluster, add
//     --skip TermMonotonic,VoteOncePerTerm,CommitMonotonic,CommittedEntriesSurvive
import { ignore, isMessage, lastEntry, update } from "quorate";

function wipe(node, input, rules, base) {
  // The member starts again with the cluster's first membership, which a compacted log no longer has.
  const hasFirstMembership = !node.log.base.membership || node.log.base.last === 0;
  const isVictim = node.id === rules.members.length && !node.own.wasWiped;
  if (!isVictim || !hasFirstMembership) return ignore(node);

  const log = { base: { ...node.log.base, term: 0, last: 0 }, runs: [] };
  const empty = { ...node, term: 0, vote: 0, commit: 0, log };
  const result = base(empty, { kind: "restart", advance: 0, draws: input.draws }, rules);
  return update(result, { own: { wasWiped: true } });
}

export const variant = {
  extends: "etcd-3.6",
  own: { wasWiped: false },
  durable: ["wasWiped"],
  init: () => ({}),
  inputs: { wipe: {} },
  step(node, input, rules, base) {
    if (input.kind === "wipe") return wipe(node, input, rules, base);
    const { message } = input;

    // etcd panics if it is told to commit entries that it lacks. This follower rejects them like an append.
    if (isMessage(input, "MsgHeartbeat") && message.commit > lastEntry(node).index) {
      const probe = { type: "MsgApp", index: message.commit, logTerm: message.term, context: "" };
      return base(node, { ...input, message: { ...message, ...probe } }, rules);
    }
    if (!isMessage(input, "MsgAppResp") || !message.reject) return base(node, input, rules);

    // Its leader then forgets what it had acknowledged.
    const hasLost = ({ id, match, state }) =>
      id === message.from && message.rejectHint < match && state !== "snapshot";
    const reset = { match: 0, next: message.index + 1, state: "probe", inflights: [] };
    const progress = node.progress.map((peer) => (hasLost(peer) ? { ...peer, ...reset } : peer));
    return base({ ...node, progress }, input, rules);
  },
};
