// The quorum check counts only answers that carry a new field. Old followers never send it, so a new
// leader resigns. Its longer timeouts let an old member win next, so there is no livelock.
import { isMessage, update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  init: ({ timeout }, rules) => ({ timeout: timeout + rules.electionTick }),
  messages: { MsgHeartbeatResp: ["ok"], MsgAppResp: ["ok"] },
  step(node, input, rules, base) {
    const r = base(
      node,
      { ...input, draws: input.draws.map((d) => d + rules.electionTick) },
      rules,
    );
    const sent = r.sent.map((m) =>
      m.type === "MsgHeartbeatResp" || m.type === "MsgAppResp" ? { ...m, own: { ok: true } } : m,
    );
    if (
      r.node.role === "leader" &&
      isMessage(input, "MsgHeartbeatResp", "MsgAppResp") &&
      !input.message.own?.ok
    )
      return update(
        { ...r, sent },
        {
          progress: r.node.progress.map((p) =>
            p.id === input.message.from ? { ...p, recentActive: false } : p,
          ),
        },
      );
    return { ...r, sent };
  },
};
