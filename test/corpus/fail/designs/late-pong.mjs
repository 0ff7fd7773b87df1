// A follower pings its peers one tick before it campaigns. The mistake: an answer that comes late ends the
// campaign. If every message takes a tick, nobody is ever elected, whatever the timeouts.
import { isMessage, send, stepDown } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  messages: { MsgPing: [], MsgPong: [] },
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { role, electionElapsed, timeout } = result.node;
    if (isMessage(input, "MsgPing")) return send(result, input.message.from, "MsgPong");
    if (isMessage(input, "MsgPong") && role === "preCandidate")
      return stepDown(result, input, rules);
    if (input.kind !== "tick" || role !== "follower" || electionElapsed + 1 !== timeout)
      return result;
    const peers = rules.members.filter((id) => id !== node.id);
    return peers.reduce((all, id) => send(all, id, "MsgPing"), result);
  },
};
