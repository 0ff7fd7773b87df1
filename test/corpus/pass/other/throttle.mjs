// A correct change: a follower stores only the first entry of each append. It catches up slowly.
import { isMessage } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    if (!isMessage(input, "MsgApp")) return base(node, input, rules);
    const {
      index,
      entries: [first],
    } = input.message;
    if (first === undefined) return base(node, input, rules);
    const entries = [first.last === index + 1 ? first : { term: first.term, last: index + 1 }];
    return base(node, { ...input, message: { ...input.message, entries } }, rules);
  },
};
