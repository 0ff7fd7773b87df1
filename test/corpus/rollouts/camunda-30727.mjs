// Source: camunda/camunda issue 30727. A mixed cluster.
// A new leader turns a client's write into an event that old followers cannot apply, so they go dead. If most
// members are still old, the leader loses its quorum.
// Expected: with --from camunda-30727-old.mjs, FAIL, EventuallyRecovers.
import { isMessage, lastEntry, update } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  messages: { MsgApp: ["eventIndex"] },
  own: { eventIndex: 0 },
  init: () => ({}),
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (result.node.role !== "leader") return update(result, { own: { eventIndex: 0 } });
    const last = lastEntry(result.node).index;
    const hasWritten =
      (input.kind === "propose" || isMessage(input, "MsgProp")) && last > lastEntry(node).index;
    const eventIndex = node.own.eventIndex || (hasWritten ? last : 0);
    const sent = result.sent.map((m) => (m.type === "MsgApp" ? { ...m, own: { eventIndex } } : m));
    return update({ ...result, sent }, { own: { eventIndex } });
  },
};
