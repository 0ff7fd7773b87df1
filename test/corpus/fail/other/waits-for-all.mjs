// The leader commits only what every member has stored, so one broken link stops all writes.
import { update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (result.node.role !== "leader" || result.node.commit === node.commit) return result;
    if (result.node.progress.every(({ match }) => match >= result.node.commit)) return result;
    const sent = result.sent.filter(({ commit }) => commit <= node.commit);
    return update(
      { ...result, sent },
      { commit: node.commit, ...(node.applied !== undefined && { applied: node.applied }) },
    );
  },
};
