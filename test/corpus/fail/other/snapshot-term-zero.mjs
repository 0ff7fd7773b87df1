// Reduced from tikv-10476. Every snapshot is sent with its term unset (0).
// Expected: FAIL on safety, as with any other wrong term.
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    return {
      ...result,
      sent: result.sent.map((m) => (m.type === "MsgSnap" ? { ...m, logTerm: 0 } : m)),
    };
  },
};
