// A follower ignores a snapshot that is more than 1,000 entries ahead of it.
import { isMessage, ignore } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    if (isMessage(input, "MsgSnap") && input.message.index - node.commit > 1000)
      return ignore(node);
    return base(node, input, rules);
  },
};
