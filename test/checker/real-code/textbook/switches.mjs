// The switches of the textbook Raft. A section number refers to Ongaro's dissertation.

/** Choices that are all correct, in any mixture. Each cluster draws those that no argument has fixed. */
const designs = {
  preVote: "A candidate first asks whether it could win (§9.6)",
  checkQuorum: "A leader that hears no majority steps down, and its followers ignore rivals (§6.2)",
  sharedTerms: "Several leaders may share a term, and are ordered by their IDs",
  countsVotes: "Votes are counted, and not kept in a set. It needs a network without duplicates",
  noEmptyEntry: "A new leader appends nothing until a client writes",
  batches: "New entries leave only with the next tick",
  smallAppends: "An append has at most one entry",
  sendsEarly: "A leader sends its entries while it writes them (§10.2.1)",
  appliesLate: "Committed entries are applied in the next tick",
  durableMachine: "The state machine is on disk",
  acksAtCommit: "A write is acknowledged when it is committed, and not when it is applied",
  forwards: "A follower passes writes on to its leader",
  answersLate: "A deposed leader answers a client only when it applies the index of that write",
  changesOnApply: "A change of members takes effect when it is applied, and not when appended",
  joint: "Each change of voters passes through a joint configuration (§4.3)",
  catchesUp: "A new server catches up before it votes, and is no member until then (§4.2.1)",
  joinsAsLearner: "A new server is a learner first, and a leader promotes all that have caught up",
  stopsOnError: "A failed write shuts the member down, and is not tried again",
};

/** These are correct too, but make a search slower. Each is off unless an argument names it. */
const tunings = {
  closeTimeouts: "The timeouts spread over a single tick, so that most of them collide",
  longLeases: "With checkQuorum, a follower ignores rivals until the tick before its own timeout",
  answersInTick: "A follower answers an append only in its next tick",
};

/** Mistakes of the library or of its adapter. Each is off unless an argument names it. */
const bugs = {
  forgetsVote: "The vote is not stored",
  votesTwice: "A member votes for every candidate whose log is good enough",
  forgetsVoteAfterSnapshot: "The vote is stored only until the first snapshot",
  votesAgainAfterRestart: "A member heeds only the votes that it has given since its start",
  keepsCutVoters: "A change of members stays in force after its entry has been cut off",
  snapshotLacksVoters: "A member that installs a snapshot keeps the voters that it had",
  keepsOlderSnapshot: "A member's own snapshot replaces a later one that has arrived meanwhile",
  changesBeforeCommit: "A leader changes the members before it has committed an entry of its term",
  refusesShorterLog:
    "A member refuses a candidate with a shorter log, even if its last term is later",
  joinerRefusesVotes: "A member votes only once it knows that it is a voter",
  appliesTwice: "Every write is applied twice",
  acksNextWrite: "Applying one write acknowledges the newest that waits",
  readsUnapplied: "A read does not wait until its index is applied",
  readsWhileStalled: "A read does not wait for a state machine that is stalled",
  forgetsWriters: "A leader that steps down never answers the writes that wait",
  forgetsReaders: "A leader that steps down never answers the reads that wait",
  ignoresWriteError: "A failed write counts as done",
  repliesEarly: "A follower replies before its write has ended",
  votesEarly: "A member sends its vote before its write has ended",
  keepsMemory: "The adapter ignores a restart",
  ignoresCompact: "The adapter ignores the command to compact",
};

/**
 * Parses arguments such as `batches`, `no-preVote`, `votesTwice` and `network=once`. With `plain`, every
 * design that they do not name is off. `hide=log,commit` leaves those fields out of the answers.
 */
export function parseSwitches(args) {
  const settings = { network: "any", hide: "", fixed: {} };
  for (const arg of args) {
    const [name, value] = arg.replace(/^no-/, "").split("=");
    if (name === "network" || name === "hide") settings[name] = value;
    else if (name in { ...designs, ...tunings, ...bugs })
      settings.fixed[name] = !arg.startsWith("no-");
    else if (name !== "plain") throw new Error(`unknown switch ${arg}`);
  }
  if (args.includes("plain")) for (const name in designs) settings.fixed[name] ??= false;
  if (settings.network === "any") settings.fixed.countsVotes ??= false;
  return settings;
}

/** Takes each design from one bit of the seed. */
export function drawSwitches(seed, fixed) {
  const drawn = Object.keys(designs).map((name, bit) => [name, ((seed >> bit) & 1) === 1]);
  return { ...Object.fromEntries(drawn), ...fixed };
}
