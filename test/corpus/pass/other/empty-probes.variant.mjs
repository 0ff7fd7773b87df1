// Expected: safe. Probes carry no entries. The entries follow once the logs are known to match.
// Like the replicators of braft and SOFAJRaft.

const rewrite = (result, type, fields) => ({
  ...result,
  sent: result.sent.map((m) => (m.type === type ? { ...m, ...fields(m) } : m)),
});

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const isProbed = (to) =>
      result.node.progress.some(({ id, state }) => id === to && state === "probe");
    return rewrite(result, "MsgApp", ({ to }) => (isProbed(to) ? { entries: [] } : {}));
  },
};
