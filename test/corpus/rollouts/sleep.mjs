// After tikv/tikv issue 7747. A leader whose followers all have its log announces that it goes to sleep, and stops
// ticking. So does a follower that gets the announcement. Any other input wakes a member, except the answer to a
// heartbeat, and a report that someone other than its leader is down.
// If it negotiates, the leader first waits until all have said that they can.
import { appliedMembership, ignore, isMessage, lastEntry, update } from "quorate";

export const sleep = ({ negotiates }) => ({
  extends: "etcd-3.6",
  messages: { MsgHeartbeat: ["sleeps"], MsgHeartbeatResp: ["canSleep"] },
  inputs: { peerDown: { peer: "down" } },
  own: { isAsleep: false, able: [] },
  init: () => ({}),
  step(node, input, rules, base) {
    const { message } = input;
    const { isAsleep } = node.own;
    if (input.kind === "peerDown")
      return update(ignore(node), {
        own: { ...node.own, isAsleep: isAsleep && input.peer !== node.lead },
      });
    if (isAsleep && (input.kind === "tick" || isMessage(input, "MsgHeartbeatResp")))
      return ignore(node);
    const result = base(node, input, rules);
    const tag = (type, own) => result.sent.map((m) => (m.type === type ? { ...m, own } : m));
    const last = lastEntry(result.node).index;
    if (result.node.role !== "leader") {
      const obeys =
        message?.own?.sleeps === true && message.term === node.term && result.node.commit === last;
      const sent = obeys ? [] : tag("MsgHeartbeatResp", { canSleep: true });
      return update({ ...result, sent }, { own: { isAsleep: obeys, able: [] } });
    }
    const agrees =
      isMessage(input, "MsgHeartbeatResp") && message.own?.canSleep === true && message.from;
    const able = negotiates
      ? rules.members.filter((id) => id === agrees || node.own.able.includes(id))
      : [];
    const { voters } = appliedMembership(node, rules);
    const isReady = ({ id, match, recentActive }) =>
      id === node.id ||
      (match === last && recentActive && voters.includes(id) && (!negotiates || able.includes(id)));
    const isIdle =
      node.commit === last &&
      !node.reads &&
      !node.leadTransferee &&
      result.node.progress.every(isReady);
    const sleeps = input.kind === "tick" && isIdle;
    return update(sleeps ? { ...result, sent: tag("MsgHeartbeat", { sleeps }) } : result, {
      own: { isAsleep: sleeps, able },
    });
  },
});
