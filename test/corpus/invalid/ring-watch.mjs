/** A leader fails its quorum check if the previous member in the ring has been silent. That tick sends no heartbeat to silent members. */
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const isCheck =
      input.kind === "tick" &&
      node.role === "leader" &&
      node.electionElapsed + 1 >= rules.electionTick;
    if (!isCheck) return base(node, input, rules);
    const watched = rules.members.at(node.id - 2);
    const isHeard = node.progress.some(({ id, recentActive }) => id === watched && recentActive);
    const progress = node.progress.map((peer) => ({
      ...peer,
      recentActive: peer.recentActive && isHeard,
    }));
    const result = base({ ...node, progress }, input, rules);
    return { ...result, sent: result.sent.filter(({ to }) => progress[to - 1].recentActive) };
  },
};
