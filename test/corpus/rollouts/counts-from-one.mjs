// Correct: a follower's election timer counts from 1, and its timeout is longer by as much. The checker can then
// never see that it has just heard from its leader.
import { update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, { ...input, draws: input.draws.map((draw) => draw + 1) }, rules);
    const isReset = result.node.role === "follower" && result.node.electionElapsed === 0;
    return isReset ? update(result, { electionElapsed: 1 }) : result;
  },
};
