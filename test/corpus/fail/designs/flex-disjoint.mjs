// Broken. Of five voters, two can commit an entry, and the other three can elect a leader.
export const variant = {
  extends: "etcd-3.6",
  quorum: ({ purpose, ids, voters }) =>
    purpose === "elect" ? 2 * ids.length > voters.length : ids.length >= Math.min(2, voters.length),
};
