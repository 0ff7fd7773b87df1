import type { VariantModule } from "quorate";
import { flexible } from "../../parts/flex-lib.ts";
const flex = flexible(2, (n) => n - 1);
// CheckQuorum needs only a replication quorum: the leader and one follower.
export const variant: VariantModule = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const checks =
      input.kind === "tick" &&
      node.role === "leader" &&
      node.electionElapsed + 1 >= rules.electionTick;
    const heard = node.progress.some((p) => p.id !== node.id && p.recentActive);
    return flex.step!(
      checks && heard
        ? { ...node, progress: node.progress.map((p) => ({ ...p, recentActive: true })) }
        : node,
      input,
      rules,
      base,
    );
  },
};
