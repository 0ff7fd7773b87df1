// Defines the switches of the textbook Raft, which tests that quorate's verdicts are right in both directions.
// No combination of designs may fail, and each bug must. For example, `plain preVote forgetsVote` is a Raft with
// PreVote that does not store its vote. Section numbers refer to Ongaro's dissertation.

/** Choices that are all correct, in any combination. Each cluster chooses at random those that no argument sets. */
const designs = {
  preVote: "A candidate first asks whether it could win (§9.6)",
  checkQuorum:
    "A leader that hears no majority steps down, and its followers ignore other candidates (§6.2)",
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
  answersLate: "A former leader responds to a client only when it applies the index of that write",
  changesOnApply: "A membership change takes effect when it is applied, and not when appended",
  joint: "Each change of voters passes through a joint configuration (§4.3)",
  catchesUp: "A new server catches up before it votes, and is no member until then (§4.2.1)",
  joinsAsLearner: "A new server is a learner first, and a leader promotes all that have caught up",
  stopsOnError: "A failed write shuts the member down, and is not tried again",
  undoesFailedVote: "A member whose new term or vote cannot be stored returns to the stored ones",
  commitsInMemory: "A leader's commit index counts its own pending write, but nothing acts on that",
  listsJoiner: "With catchesUp, the leader alone reports the new server as a learner",
  separateFiles:
    "The term and vote are in one file, and the log in another that is synced separately",
  emptyLogAtZero: "The adapter reports 0 as the first index of an empty log",
};

/** These are correct too, but make a search slower. Each is off unless an argument names it. */
const tunings = {
  closeTimeouts: "The timeouts spread over a single tick, so that most of them collide",
  longLeases:
    "With checkQuorum, a follower ignores candidates until the tick before its own timeout",
  answersInTick: "A follower replies to an append only in its next tick",
  fixedTimeouts:
    "All election timeouts are equal, so only clock drift ends a series of split votes",
  campaignsAtStart: "A member that restarts campaigns at once, without a pre-vote",
  keepsThree:
    "The leader refuses to shrink the cluster below three voters. Use it with sizes=3,4,5",
  retries: "A new leader proposes its uncommitted writes again, and the adapter declares that",
  learnersRefuse: "With forwards, a learner refuses writes, and the adapter declares that",
  fixedRoles:
    "A standby member stays stopped until it is told whether it will be a voter or a learner",
};

export const designNames = Object.keys({ ...designs, ...tunings });

/** Mistakes of the library or of its adapter. Each is off unless an argument names it. */
const bugs = {
  forgetsVote: "The vote is not stored",
  votesTwice: "A member votes for every candidate whose log is good enough",
  forgetsVoteAfterSnapshot: "The vote is stored only until the first snapshot",
  votesAgainAfterRestart: "A member heeds only the votes that it has given since its start",
  keepsCutVoters: "A membership change stays in force after its entry has been truncated",
  snapshotLacksVoters: "A member that installs a snapshot keeps the voters that it had",
  keepsOlderSnapshot: "A member's own snapshot replaces a later one that has arrived meanwhile",
  changesBeforeCommit:
    "A leader changes the membership before it has committed an entry of its term",
  refusesShorterLog:
    "A member refuses a candidate with a shorter log, even if its last term is later",
  joinerRefusesVotes: "A member votes only once it knows that it is a voter",
  appliesTwice: "Every write is applied twice",
  acksNextWrite: "Applying one write acknowledges the newest that waits",
  readsUnapplied: "A read does not wait until its index is applied",
  readsWhileStalled: "A read does not wait for a state machine that is stalled",
  forgetsWriters: "A leader that steps down never responds to the writes that wait",
  forgetsReaders: "A leader that steps down never responds to the reads that wait",
  ignoresWriteError: "A failed write counts as done",
  repliesEarly: "A follower replies before its write has ended",
  votesEarly: "A member sends its vote before its write has ended",
  proposesAgain:
    "A new leader proposes its uncommitted writes again, and the adapter does not declare that",
  votesOnlyForKnown: "A voter ignores a candidate that is not in its configuration",
  commitNeedsAll: "An entry is committed only once every voter has it",
  winsWithHalf: "A candidate wins with the votes of exactly half of the voters",
  readsWaitForWrite:
    "If the heartbeats for a read are lost, only the next write or read repeats them",
  transferBlocksWrites:
    "A leader refuses writes during a transfer, and each request extends the transfer",
  trustsPageCache:
    "After a process crash, a member takes the unsynced writes that it reads for durable",
  commitInOwnFile:
    "The commit index is stored apart from the log, so it can survive without its entries",
  keepsMemory: "The adapter ignores a restart",
  ignoresCompact: "The adapter ignores the command to compact",
};

/**
 * Parses arguments such as `batches`, `no-preVote`, `votesTwice` and `network=once`. With `plain`, every
 * design that they do not name is off. `hide=log,commit` omits those fields from the responses, and
 * `sizes=3,5` sets the initial numbers of voters.
 */
export function parseSwitches(args) {
  const settings = { network: "any", hide: "", sizes: "", fixed: {} };
  for (const arg of args) {
    const [name, value] = arg.replace(/^no-/, "").split("=");
    if (["network", "hide", "sizes"].includes(name)) settings[name] = value;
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
