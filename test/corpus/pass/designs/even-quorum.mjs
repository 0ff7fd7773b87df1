// Flexible Paxos: half of the voters commit, a majority elects.
export const variant = {
  extends: "etcd-3.6",
  quorum: ({ purpose, ids, voters }) =>
    purpose === "commit" ? 2 * ids.length >= voters.length : 2 * ids.length > voters.length,
};
