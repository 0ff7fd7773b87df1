// Based on etcd#10998: a member does not answer vote requests while it considers itself a learner,
// even if the candidate knows that it has been promoted.

import type { VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { base: snapshot, runs } = node.log;
    const isPromoted = runs.some(
      ({ change, last }) =>
        change?.kind === "addVoter" && change.member === node.id && last <= node.commit,
    );
    if (isPromoted || !snapshot.membership?.learners.includes(node.id)) return result;
    return { ...result, sent: result.sent.filter(({ type }) => type !== "MsgVoteResp") };
  },
};
