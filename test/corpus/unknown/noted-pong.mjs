// Like late-pong, but a prompt answer is noted in the follower's votes, so the ping looks like a poll.
import { update, isMessage, send, stepDown } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  messages: { MsgPing: [], MsgPong: [] },
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { role, electionElapsed, timeout } = result.node;
    if (isMessage(input, "MsgPing")) return send(result, input.message.from, "MsgPong");
    if (isMessage(input, "MsgPong") && role === "preCandidate")
      return stepDown(result, input, rules);
    if (isMessage(input, "MsgPong") && role === "follower" && node.lead === 0)
      return update(result, { votes: [{ from: input.message.from, granted: true }] });
    if (input.kind !== "tick" || role !== "follower" || electionElapsed + 1 !== timeout)
      return result;
    const peers = rules.members.filter((id) => id !== node.id);
    return peers.reduce((all, id) => send(all, id, "MsgPing"), result);
  },
};
