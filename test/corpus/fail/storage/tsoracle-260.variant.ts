import { lastEntry, type VariantModule } from "quorate";

/** tsoracle 260: new entries replace old ones by key, and the deletion of the rest lands later. */
export const variant: VariantModule = {
  extends: "etcd-3.6",
  storage: {
    writes(before, after) {
      const tail = before.log.runs.filter(({ last }) => last > lastEntry(after).index);
      if (tail.length === 0 || after.log.base.last > before.log.base.last) return [];
      return [{ ...after, log: { ...after.log, runs: [...after.log.runs, ...tail] } }];
    },
  },
};
