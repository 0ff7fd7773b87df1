import {
  appliedMembership,
  commitTo,
  ignore,
  isMessage,
  stepDown,
  termAt,
  update,
  type VariantModule,
} from "quorate";

/** Flexible quorums: `replication` copies commit an entry, and `election(n)` votes elect a leader. */
export const flexible = (
  replication: number,
  election: (voters: number) => number,
): VariantModule => ({
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    if (
      node.role === "candidate" &&
      isMessage(input, "MsgVoteResp") &&
      input.message.term === node.term
    ) {
      const { from, reject } = input.message;
      const size = appliedMembership(node, rules).voters.length;
      if (node.votes.some((v) => v.from === from)) return ignore(node);
      const votes = [...node.votes, { from, granted: !reject }].sort((a, b) => a.from - b.from);
      const granted = votes.filter((v) => v.granted).length;
      if (granted < election(size)) {
        const lost = votes.length - granted > size - election(size);
        return lost ? stepDown(ignore(node), input, rules) : update(ignore(node), { votes });
      }
    }
    const result = base(node, input, rules);
    const n = result.node;
    if (n.role !== "leader") return result;
    const { voters } = appliedMembership(n, rules);
    const matches = n.progress
      .filter((p) => voters.includes(p.id))
      .map((p) => p.match)
      .sort((a, b) => b - a);
    const index = matches[replication - 1] ?? 0;
    return termAt(n, index) === n.term ? commitTo(result, index, input, rules) : result;
  },
});
