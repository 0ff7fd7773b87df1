// Expected: PASS. An operator forces a campaign (Tarantool's promote in manual mode). It skips the
// pre-vote and the voters' leases, but it is a real election.
import { deliverToSelf, ignore } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  inputs: { promote: {} },
  step: (node, input, rules, base) =>
    input.kind === "promote"
      ? deliverToSelf(ignore(node), { type: "MsgTimeoutNow" }, input, rules, base)
      : base(node, input, rules),
};
