// Mends lease.variant.ts. A member that restarts has forgotten which heartbeats it answered, so it
// stays out of elections for one election timeout.
import { ignore, isMessage, update, type VariantModule } from "quorate";

import { variant as lease, type Lease } from "./lease.variant.ts";

export const variant: VariantModule<Lease & { readonly quietTicks?: number }> = {
  ...lease,
  // The ticks that etcd adds after a restart would shorten the wait.
  extends: "etcd-3.6+no-tick-advance",
  step(node, input, rules, base) {
    const { quietTicks = 0 } = node.own;
    const wait = (result: ReturnType<typeof base>, ticks: number) =>
      update(result, { own: ticks > 0 ? { ...lease.own!, quietTicks: ticks } : lease.own! });
    if (input.kind === "restart") return wait(base(node, input, rules), rules.electionTick);
    if (quietTicks === 0) return lease.step!(node, input, rules, base);
    if (input.kind === "tick") return wait(ignore(node), quietTicks - 1);
    const isElection = isMessage(input, "MsgPreVote", "MsgVote", "MsgTimeoutNow");
    return isElection ? ignore(node) : base(node, input, rules);
  },
};
