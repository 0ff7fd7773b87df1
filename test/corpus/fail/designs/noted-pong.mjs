// Like late-pong, but a prompt answer is noted in the follower's votes, so the ping looks like a poll.
import { update, isMessage } from "quorate";
import { variant as latePong } from "./late-pong.mjs";

export const variant = {
  ...latePong,
  step(node, input, rules, base) {
    const result = latePong.step(node, input, rules, base);
    if (!isMessage(input, "MsgPong") || node.role !== "follower" || node.lead !== 0) return result;
    return update(result, { votes: [{ from: input.message.from, granted: true }] });
  },
};
