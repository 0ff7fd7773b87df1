import type { VariantModule } from "quorate";

/** d-engine PR 447: a leader counts its own entry before it is on disk. */
export const variant: VariantModule = {
  extends: "etcd-3.6",
  storage: {
    sync: (before, after) =>
      before.role === "leader" && after.role === "leader" ? "background" : "beforeSend",
  },
};
