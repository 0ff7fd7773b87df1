// Based on hashicorp/raft#609: granting a pre-vote resets the election timer. A member that
// requests pre-votes often enough keeps all others from campaigning.

import { update, type VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "raft-basic",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const granted = result.sent.some(({ type, reject }) => type === "MsgPreVoteResp" && !reject);
    return granted ? update(result, { electionElapsed: 0 }) : result;
  },
};
