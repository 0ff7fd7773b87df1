// A leader answers a read only when a heartbeat's answer arrives, so a cluster of one never answers any.
export const variant = {
  extends: "etcd-3.6",
  unsupported: ["membership"],
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    return input.kind === "readIndex" ? { ...result, readStates: [] } : result;
  },
};
