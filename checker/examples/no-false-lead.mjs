/** @type {import("quorate").UserProperty} */
export const property = {
  name: "NoFalseLead",
  description: "If a member and its leader have the same term, that leader is in the leader role.",
  checkState: ({ members }) => {
    for (const { name, term, lead } of members) {
      const leader = members.find((other) => other.name === lead);
      if (leader !== undefined && leader.term === term && leader.role !== "leader") {
        return `${name} wrongly considers ${leader.name} the leader of term ${term}`;
      }
    }
    return null;
  },
};
