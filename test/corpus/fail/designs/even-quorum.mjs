// Flexible Paxos: half of the voters commit, a majority elects.
// It passes only with fixed members: after a removal, one of two can commit what two of three lack.
export const variant = {
  extends: "etcd-3.6",
  quorum: ({ purpose, ids, voters }) =>
    purpose === "commit" ? 2 * ids.length >= voters.length : 2 * ids.length > voters.length,
};
