// A member grants a vote without recording it, so it can vote twice in a term.
import { isMessage, update } from "quorate";
export const variant = {
  extends: "raft-basic",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    return isMessage(input, "MsgVote") && result.node.vote !== node.id
      ? update(result, { vote: 0 })
      : result;
  },
};
