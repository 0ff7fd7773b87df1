// A follower panics on any entry after the first one of a term, that is, on every client write.
import { ignore, isMessage } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const isWrite =
      isMessage(input, "MsgApp") &&
      input.message.entries.length > 0 &&
      input.message.logTerm === input.message.term;
    return isWrite
      ? { ...ignore(node), panic: "cannot decode the write" }
      : base(node, input, rules);
  },
};
