// Source: eBay/NuRaft PR 270, with the rule of priorities from tikv/raft-rs PR 361.
// Change: with equal logs, a member refuses a candidate of lower priority (here, of a lower ID). Transfers are exempt.
// Mistake: a joining member does so too, although it cannot campaign itself.
// Right verdict: stuck. c has been promoted and has the entry, but does not know that it is committed. The
// leader dies. b needs c's vote, c refuses it, and c does not stand. Expected: FAIL (a trap or a livelock).
import { isMessage, lastEntry } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    if (!isMessage(input, "MsgVote", "MsgPreVote")) return base(node, input, rules);
    const { from, index, logTerm, context } = input.message;
    const last = lastEntry(node);
    const outranks =
      from < node.id && index === last.index && logTerm === last.term && context === "";
    // Make the candidate's log look stale, so that etcd refuses it.
    return base(
      node,
      outranks ? { ...input, message: { ...input.message, logTerm: 0, index: 0 } } : input,
      rules,
    );
  },
};
