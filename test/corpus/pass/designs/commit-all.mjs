// Correct. Every voter must have an entry, as in NuRaft's full consensus without its exclusion of
// unhealthy members. It need not make progress while a voter is down.
export const variant = {
  extends: "etcd-3.6",
  quorum: ({ purpose, ids, voters }) =>
    purpose === "elect" ? 2 * ids.length > voters.length : ids.length === voters.length,
};
