// Correct, if the membership is fixed. Member 1 has three votes, so with five members, two can be a quorum.
const weigh = (ids) => ids.length + (ids.includes(1) ? 2 : 0);
export const variant = {
  extends: "etcd-3.6",
  quorum: ({ ids, voters }) => 2 * weigh(ids) > weigh(voters),
};
