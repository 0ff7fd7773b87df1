import type { VariantModule } from "quorate";

/** ROCm/spur PR 635: nothing is synced before a reply. */
export const variant: VariantModule = {
  extends: "etcd-3.6",
  storage: { sync: () => "background" },
};
