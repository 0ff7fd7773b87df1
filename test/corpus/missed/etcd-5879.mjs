// Source: etcd-io/etcd issue 5879.
// Whenever the leader changes how it replicates to a follower, it forgets that it has heard from that follower.
// Expected: FAIL. If the quorum check comes next, a leader resigns although its quorum answers.
// A plain check passes it, because the harm heals by itself. The comparison with its base usually shows that harm.
import { update } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (node.role !== "leader" || result.node.role !== "leader") return result;
    const changed = ({ id, state }) =>
      node.progress.some((old) => old.id === id && old.state !== state);
    if (!result.node.progress.some(changed)) return result;
    const progress = result.node.progress.map((peer) =>
      changed(peer) ? { ...peer, recentActive: false } : peer,
    );
    return update(result, { progress });
  },
};
