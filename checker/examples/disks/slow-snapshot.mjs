// A follower copies a snapshot in the background, and then replaces its log with it. Meanwhile it goes on
// accepting entries, so it loses them, although it has acknowledged them (akka-entity-replication#133).
// The fix is to add "MsgApp" to this list.
//
// Every copy is slow, and not just some, so that every search meets a slow one.
import { ignore, isMessage, update } from "quorate";

const refusedWhileCopying = ["MsgSnap"];
const idle = { copyIndex: 0, copyTerm: 0, voters: [], learners: [], ticksLeft: 0 };

function installCopy(node) {
  const { copyIndex: last, copyTerm: term, voters, learners } = node.own;
  // A snapshot has a membership, and a node has `applied`, only in searches that change the membership.
  const hasMembership = voters.length > 0;
  const base = { term, last, ...(hasMembership && { membership: { voters, learners } }) };
  const applied = hasMembership && { applied: last };
  return update(ignore(node), { log: { base, runs: [] }, commit: last, ...applied, own: idle });
}

export const variant = {
  extends: "etcd-3.6",
  own: idle,
  init: () => ({}),
  inputs: { copyEnds: {} },
  step(node, input, rules, base) {
    const { ticksLeft } = node.own;
    const isCopying = ticksLeft > 0;
    // The copy can end at any moment. It must also end by itself, because an input may never come.
    if (isCopying && (input.kind === "copyEnds" || (input.kind === "tick" && ticksLeft === 1)))
      return installCopy(node);

    const result = base(node, input, rules);
    if (isCopying && input.kind === "tick")
      return update(result, { own: { ...node.own, ticksLeft: ticksLeft - 1 } });
    const isRefused = isCopying && isMessage(input, ...refusedWhileCopying);
    const startsCopy = result.events.some(({ kind }) => kind === "restoringSnapshot");
    if (!isRefused && !startsCopy) return result;

    // The member follows the sender, but keeps its log and does not answer.
    const { log, commit, applied } = node;
    const silent = { ...result, sent: [], events: [] };
    const kept = update(silent, { log, commit, ...(applied !== undefined && { applied }) });
    if (isRefused) return kept;
    const { index: copyIndex, logTerm: copyTerm, membership } = input.message;
    const copy = { ...membership, copyIndex, copyTerm, ticksLeft: 3 * rules.electionTick };
    return update(kept, { own: { ...idle, ...copy } });
  },
};
