/** automatic-leave.trace.json is a counterexample to this property. Entry 5 begins its joint change. */
export const property = {
  name: "Short",
  description: "No member commits entry 5.",
  checkState: ({ members }) => (members.some(({ commit }) => commit >= 5) ? "commit 5" : null),
};
