// A voter refuses a snapshot that lists it as a learner (etcd-io/raft 2f28e8a undone).
import { isMessage } from "quorate";

function isVoter({ id, log, applied }) {
  const entry = log.runs.findLast(({ change, last }) => change?.member === id && last <= applied);
  return entry ? entry.change.kind === "addVoter" : log.base.membership.voters.includes(id);
}

export const variant = {
  extends: "etcd-3.7",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (
      !isMessage(input, "MsgSnap") ||
      !result.events.some(({ kind }) => kind === "restoredSnapshot")
    )
      return result;
    if (!input.message.membership?.learners.includes(node.id) || !isVoter(node)) return result;
    return base(node, { ...input, message: { ...input.message, index: 0 } }, rules);
  },
};
