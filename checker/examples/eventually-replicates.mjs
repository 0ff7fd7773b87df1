// A liveness property. `eventually` must become true from every state of every fair execution.

/** @type {import("quorate").UserProperty} */
export const property = {
  name: "EventuallyReplicates",
  description: "There is eventually a leader that replicates to every peer without probing.",
  eventually: ({ members }) =>
    members.some(
      ({ role, progress }) =>
        role === "leader" && progress.every(({ state }) => state === "replicate"),
    ),
};
