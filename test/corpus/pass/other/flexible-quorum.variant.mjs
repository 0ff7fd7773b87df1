// Safe: with four fixed members, two copies commit an entry, because they meet every three voters.
import { update } from "quorate";

const termAt = ({ log }, index) =>
  index < log.base.last
    ? 0
    : ([log.base, ...log.runs].find(({ last }) => index <= last)?.term ?? 0);
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (result.node.progress.length !== 4 || node.applied !== undefined) return result;
    const commit = result.node.progress.map(({ match }) => match).sort((a, b) => b - a)[1];
    return commit > result.node.commit && termAt(result.node, commit) === result.node.term
      ? update(result, { commit })
      : result;
  },
};
