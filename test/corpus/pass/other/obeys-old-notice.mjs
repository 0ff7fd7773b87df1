import { campaign, ignore, isMessage, send, stepDown } from "quorate";

// A leader that loses its quorum says so. Its followers forget it, and the one with the longest log campaigns at once.
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    if (isMessage(input, "MsgHeartbeat") && input.message.context.startsWith("resign")) {
      const result = stepDown(ignore(node), input, rules);
      return input.message.context === "resign-to-you" ? campaign(result, input, rules) : result;
    }
    let result = base(node, input, rules);
    if (input.kind !== "tick" || node.role !== "leader" || result.node.role === "leader")
      return result;
    const peers = node.progress
      .filter(({ id }) => id !== node.id)
      .sort((a, b) => a.match - b.match);
    for (const { id } of peers)
      result = send(result, id, "MsgHeartbeat", {
        context: id === peers.at(-1)?.id ? "resign-to-you" : "resign",
      });
    return result;
  },
};
