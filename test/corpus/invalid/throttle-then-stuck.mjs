// As throttle.mjs, but a follower never stores an entry of the current term. That shows only once it has caught up.
import { ignore, isMessage } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    if (!isMessage(input, "MsgApp")) return base(node, input, rules);
    const {
      index,
      term,
      entries: [first],
    } = input.message;
    if (first === undefined) return base(node, input, rules);
    if (first.term === term && node.log.runs.at(-1).last === index) return ignore(node);
    const entries = [first.last === index + 1 ? first : { term: first.term, last: index + 1 }];
    return base(node, { ...input, message: { ...input.message, entries } }, rules);
  },
};
