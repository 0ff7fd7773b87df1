import type { VariantModule } from "quorate";

/** c5 263: a reply waits only for the write of its own step, so a repeated append confirms unsynced entries. */
export const variant: VariantModule = {
  extends: "etcd-3.6",
  storage: {
    sync: (before, after) =>
      after.role === "follower" && after.term === before.term && after.vote === before.vote
        ? "background"
        : "beforeSend",
    holds: ({ type }, before, after) => type === "MsgAppResp" && after.log !== before.log,
  },
};
