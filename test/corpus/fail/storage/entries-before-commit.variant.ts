import type { VariantModule } from "quorate";

/** The commit index is written last, so a restart can be two membership changes behind its log. */
export const variant: VariantModule = {
  extends: "etcd-3.6",
  storage: { writes: (_, { term, vote, log }) => [{ term }, { vote }, { log }] },
};
