// "Follower lease reads": if lease reads are on, a follower that knows a leader answers a read from its own commit index.
import { ignore } from "quorate";
export const variant = {
  extends: "etcd-3.6+lease-reads",
  step(node, input, rules, base) {
    const isLocal =
      rules.readOnly === "leaseBased" &&
      input.kind === "readIndex" &&
      node.role === "follower" &&
      node.lead !== 0;
    return isLocal
      ? { ...ignore(node), readStates: [{ context: input.context, index: node.commit }] }
      : base(node, input, rules);
  },
};
