import type { VariantModule } from "quorate";

/** The vote and the term are two writes, and the vote comes first. */
export const variant: VariantModule = {
  extends: "etcd-3.6",
  storage: { writes: (_, { term, vote }) => [{ vote }, { term }] },
};
