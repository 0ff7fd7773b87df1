/**
 * A small Raft library, as in Figure 2 of the Raft paper. It stands in for the library that you test.
 *
 * It knows nothing of quorate. Like most libraries, it sets its own timers, and its user supplies the
 * storage, the transport and the state machine. adapter.mts is that user.
 */

export const heartbeatMs = 50;
const minElectionMs = 4 * heartbeatMs;
export const maxElectionMs = 8 * heartbeatMs;

/** The entry with which a leader begins its term has no value. */
export interface Entry {
  readonly term: number;
  readonly value?: number;
}

/** What a node must not forget in a crash. Entry number i is `log[i - 1]`, as indexes begin at 1. */
export interface PersistentState {
  readonly term: number;
  readonly votedFor: number | null;
  readonly log: readonly Entry[];
}

export const emptyState: PersistentState = { term: 0, votedFor: null, log: [] };

interface RequestVote {
  readonly type: "RequestVote";
  readonly term: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

interface VoteReply {
  readonly type: "VoteReply";
  readonly term: number;
  readonly granted: boolean;
}

interface AppendEntries {
  readonly type: "AppendEntries";
  readonly term: number;
  readonly previousIndex: number;
  readonly previousTerm: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
}

interface AppendReply {
  readonly type: "AppendReply";
  readonly term: number;
  readonly success: boolean;
  /** After a success, the last index that matches the leader's log. Otherwise, one that may match. */
  readonly index: number;
}

export type RaftMessage = RequestVote | VoteReply | AppendEntries | AppendReply;

export interface RaftConfig {
  readonly id: number;
  readonly voters: readonly number[];
  readonly maxEntriesPerAppend: number;
  /** What the storage holds when the node starts. */
  readonly state: PersistentState;
  /** Stores the state, and resolves once it is durable. */
  readonly save: (state: PersistentState) => Promise<void>;
  /** Sends a message, which may be lost, delayed or duplicated. */
  readonly send: (to: number, message: RaftMessage) => void;
  /** Gets each committed value, in the order of the log. After a restart, it gets them all again. */
  readonly apply: (value: number) => void;
}

export class RaftNode {
  state: PersistentState;
  role: "follower" | "candidate" | "leader" = "follower";
  commit = 0;

  readonly #config: RaftConfig;
  readonly #peers: readonly number[];
  readonly #votes = new Set<number>();
  readonly #nextIndex = new Map<number, number>();
  readonly #matchIndex = new Map<number, number>();
  #electionTimer: NodeJS.Timeout | undefined;
  #lastTask: Promise<unknown> = Promise.resolve();

  constructor(config: RaftConfig) {
    this.#config = config;
    this.#peers = config.voters.filter((voter) => voter !== config.id);
    this.state = config.state;
    this.#resetElectionTimer();
    setInterval(() => this.#sendToFollowers(), heartbeatMs);
  }

  /** Appends a value to the log. Returns false if this node is not the leader, and has dropped it. */
  propose(value: number): Promise<boolean> {
    return this.#enqueue(async () => {
      if (this.role !== "leader") return false;
      await this.#append({ term: this.state.term, value });
      return true;
    });
  }

  receive(from: number, message: RaftMessage): Promise<void> {
    return this.#enqueue(async () => {
      if (message.term > this.state.term) {
        this.role = "follower";
        await this.#save({ term: message.term, votedFor: null });
      }

      switch (message.type) {
        case "RequestVote":
          return this.#handleRequestVote(from, message);
        case "VoteReply":
          return this.#handleVoteReply(from, message);
        case "AppendEntries":
          return this.#handleAppendEntries(from, message);
        case "AppendReply":
          return this.#handleAppendReply(from, message);
      }
    });
  }

  /** Runs tasks one after another, so that none sees the state change while it waits for the disk. */
  #enqueue<Result>(task: () => Promise<Result>): Promise<Result> {
    const result = this.#lastTask.then(task);
    this.#lastTask = result;
    return result;
  }

  // Elections

  #resetElectionTimer(): void {
    const timeoutMs = minElectionMs + Math.random() * (maxElectionMs - minElectionMs);
    clearTimeout(this.#electionTimer);
    this.#electionTimer = setTimeout(() => void this.#enqueue(() => this.#campaign()), timeoutMs);
  }

  async #campaign(): Promise<void> {
    this.#resetElectionTimer();
    if (this.role === "leader") return;

    await this.#save({ term: this.state.term + 1, votedFor: this.#config.id });
    this.role = "candidate";

    const { term, log } = this.state;
    const [lastIndex, lastTerm] = [log.length, this.#termAt(log.length)];
    for (const peer of this.#peers)
      this.#config.send(peer, { type: "RequestVote", term, lastIndex, lastTerm });

    this.#votes.clear();
    await this.#countVote(this.#config.id);
  }

  async #handleRequestVote(candidate: number, request: RequestVote): Promise<void> {
    const { term, votedFor, log } = this.state;
    const lastTerm = this.#termAt(log.length);
    const isUpToDate =
      request.lastTerm > lastTerm ||
      (request.lastTerm === lastTerm && request.lastIndex >= log.length);
    const canVote = votedFor === null || votedFor === candidate;
    const granted = request.term === term && canVote && isUpToDate;

    if (granted) {
      await this.#save({ votedFor: candidate });
      this.#resetElectionTimer();
    }
    this.#config.send(candidate, { type: "VoteReply", term, granted });
  }

  async #handleVoteReply(voter: number, reply: VoteReply): Promise<void> {
    if (this.role === "candidate" && reply.term === this.state.term && reply.granted)
      await this.#countVote(voter);
  }

  async #countVote(voter: number): Promise<void> {
    this.#votes.add(voter);
    if (!this.#isMajority(this.#votes.size)) return;

    this.role = "leader";
    for (const peer of this.#peers) {
      this.#nextIndex.set(peer, this.state.log.length + 1);
      this.#matchIndex.set(peer, 0);
    }
    // A leader may commit earlier entries only together with one of its own term (section 5.4.2).
    await this.#append({ term: this.state.term });
  }

  // Replication

  async #append(entry: Entry): Promise<void> {
    await this.#save({ log: [...this.state.log, entry] });
    this.#advanceLeaderCommit();
    this.#sendToFollowers();
  }

  #sendToFollowers(): void {
    if (this.role === "leader") for (const peer of this.#peers) this.#sendEntries(peer);
  }

  #sendEntries(follower: number): void {
    const { term, log } = this.state;
    const previousIndex = this.#nextIndex.get(follower)! - 1;
    this.#config.send(follower, {
      type: "AppendEntries",
      term,
      previousIndex,
      previousTerm: this.#termAt(previousIndex),
      entries: log.slice(previousIndex, previousIndex + this.#config.maxEntriesPerAppend),
      commit: this.commit,
    });
  }

  async #handleAppendEntries(leader: number, request: AppendEntries): Promise<void> {
    const { term, log } = this.state;
    const { previousIndex, previousTerm, entries } = request;
    const reply = (success: boolean, index: number): void =>
      this.#config.send(leader, { type: "AppendReply", term, success, index });

    if (request.term < term) return reply(false, log.length);
    this.role = "follower";
    this.#resetElectionTimer();

    if (previousIndex > log.length) return reply(false, log.length);
    if (this.#termAt(previousIndex) !== previousTerm) return reply(false, previousIndex - 1);

    // A delayed request has nothing new. It must not truncate what a later request has appended.
    const hasNewEntry = entries.some((entry, i) => entry.term !== log[previousIndex + i]?.term);
    if (hasNewEntry) await this.#save({ log: [...log.slice(0, previousIndex), ...entries] });

    const matchIndex = previousIndex + entries.length;
    this.#commitUpTo(Math.min(request.commit, matchIndex));
    reply(true, matchIndex);
  }

  #handleAppendReply(follower: number, { term, success, index }: AppendReply): void {
    if (this.role !== "leader" || term !== this.state.term) return;
    const matchIndex = this.#matchIndex.get(follower)!;
    const nextIndex = this.#nextIndex.get(follower)!;

    // The network delays and duplicates replies, so act only on one that tells us something new.
    if (success && index > matchIndex) {
      this.#matchIndex.set(follower, index);
      this.#nextIndex.set(follower, index + 1);
      this.#advanceLeaderCommit();
      if (index < this.state.log.length) this.#sendEntries(follower);
    } else if (!success && index >= matchIndex && index + 1 < nextIndex) {
      this.#nextIndex.set(follower, index + 1);
      this.#sendEntries(follower);
    }
  }

  #advanceLeaderCommit(): void {
    const { term, log } = this.state;
    for (let index = log.length; index > this.commit && this.#termAt(index) === term; index--) {
      const followers = this.#peers.filter((peer) => this.#matchIndex.get(peer)! >= index);
      if (this.#isMajority(followers.length + 1)) return this.#commitUpTo(index);
    }
  }

  #commitUpTo(index: number): void {
    for (const { value } of this.state.log.slice(this.commit, index)) {
      this.commit += 1;
      if (value !== undefined) this.#config.apply(value);
    }
  }

  /** The node acts on a change only once it is durable. */
  async #save(change: Partial<PersistentState>): Promise<void> {
    const state = { ...this.state, ...change };
    await this.#config.save(state);
    this.state = state;
  }

  #termAt(index: number): number {
    return index === 0 ? 0 : this.state.log[index - 1]!.term;
  }

  #isMajority(count: number): boolean {
    return 2 * count > this.#config.voters.length;
  }
}
