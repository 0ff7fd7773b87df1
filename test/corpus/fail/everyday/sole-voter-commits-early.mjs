// etcd#14370 in a library without membership changes: a cluster of one commits a write before it is on disk.
export const variant = {
  extends: "etcd-3.6",
  rules: { fsync: "parallelWithCommit" },
  unsupported: ["membership"],
};
