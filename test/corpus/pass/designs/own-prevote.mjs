// etcd 3.6 exactly, but its pre-votes travel under names of their own.
const out = { MsgPreVote: "MsgPoll", MsgPreVoteResp: "MsgPollResp" };
const back = { MsgPoll: "MsgPreVote", MsgPollResp: "MsgPreVoteResp" };
const rename = (message, names) => ({ ...message, type: names[message.type] ?? message.type });
export const variant = {
  extends: "etcd-3.6",
  messages: { MsgPoll: [], MsgPollResp: [] },
  step(node, input, rules, base) {
    const result = base(
      node,
      input.kind === "deliver" ? { ...input, message: rename(input.message, back) } : input,
      rules,
    );
    return { ...result, sent: result.sent.map((message) => rename(message, out)) };
  },
};
