import type { VariantModule } from "quorate";

/** Correct if membership changes count once appended: term, vote, log and commit index are four writes. */
export const variant: VariantModule = {
  extends: "etcd-3.6+append-time",
  storage: { writes: (_, { term, vote, log }) => [{ term }, { vote }, { log }] },
};
