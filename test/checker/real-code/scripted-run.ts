/** Writes saved runs by hand, for the tests of their tables and pages. */

import type {
  Outcome,
  SavedRun,
  SavedState,
  SavedStep,
} from "#checker/real-code/failures/saved-run.ts";

type Changes = Partial<SavedState> &
  Pick<Outcome, "acked"> & {
    /** Each is a type and a receiver, such as "Vote 2". */
    sends?: string[];
  };

export class ScriptedRun {
  readonly #states: SavedState[];
  readonly #start: Outcome[];
  readonly #steps: SavedStep[] = [];
  #faultsEnd: number | undefined;

  constructor(
    private readonly network: "any" | "stream" = "any",
    private readonly members = 3,
  ) {
    const initial = { leader: false, applied: [], term: 1, log: [], commit: 0 };
    this.#states = Array.from({ length: members }, () => initial);
    this.#start = this.#states.map((state, i) => ({ member: i + 1, state }));
  }

  /** Returns the step's ID. */
  take(
    op: SavedStep["op"],
    member: number,
    changes: Changes = {},
    arg = 1,
    message?: SavedStep["message"],
  ) {
    const { sends = [], acked = [], ...fields } = changes;
    const state = { ...this.#states[member - 1]!, ...fields };
    this.#states[member - 1] = state;
    const sent = sends.map((text) => ({
      type: text.split(" ")[0]!,
      to: Number(text.split(" ")[1]),
    }));
    const id = this.#steps.length + 1;
    const outcomes = [{ member, state, sent, acked }];
    this.#steps.push({ id, op, member, seed: 0, arg, outcomes, ...(message && { message }) });
    return id;
  }

  /** Delivers what the step with the ID `cause` has sent to a member. */
  deliver(cause: number, member: number, changes: Changes = {}) {
    const { member: from, outcomes } = this.#steps[cause - 1]!;
    const { type } = outcomes[0]!.sent!.find(({ to }) => to === member)!;
    return this.take("deliver", member, changes, 0, { from, type, cause, nth: 0 });
  }

  stopFaults(): void {
    this.#faultsEnd = this.#steps.length;
  }

  finish(down: number[] = []): SavedRun {
    const end = this.#faultsEnd;
    const recovery = {
      ...{ seed: 0, down, tasks: [], marks: [], omittedSteps: 9000 },
      steps: this.#steps.slice(end),
      finalStates: this.#states,
      lastMessages: [{ from: 1, to: 2, type: "Heartbeat", count: 10 }],
    };
    return {
      format: "quorate-run",
      version: 1,
      property: end === undefined ? "StateMachineSafety" : "EventuallyRecovers",
      reason: "it has gone wrong",
      variety: "",
      replays: { count: 1, reproduced: 1 },
      isShrunk: true,
      skip: [],
      hello: { electionTicks: 10, ops: [], network: this.network },
      setup: { members: this.members, voters: this.members, seed: 0 },
      start: this.#start,
      steps: this.#steps.slice(0, end),
      ...(end !== undefined && { recovery }),
    };
  }
}

/** Member 1 wins term 2 with the vote of 3. */
export function elect(run: ScriptedRun): void {
  const request = run.take("timeout", 1, {
    term: 2,
    candidate: true,
    vote: 1,
    sends: ["Vote 2", "Vote 3"],
  });
  const vote = run.deliver(request, 3, { term: 2, vote: 1, sends: ["Granted 1"] });
  run.deliver(vote, 1, { leader: true, candidate: false });
}

/** A leader whose window of eight appends to member 2 is never freed, because their answers are lost. */
export function scriptFullWindow(): SavedRun {
  const run = new ScriptedRun();
  const createLog = (length: number) => Array<number>(length).fill(2);
  elect(run);
  const writes = [1, 2, 3, 4, 5, 6, 7, 8].map((write) =>
    run.take("propose", 1, { log: createLog(write), sends: ["Append 2"] }, write),
  );
  for (const [i, write] of writes.entries())
    run.deliver(write, 2, { term: 2, log: createLog(i + 1), sends: ["Stored 1"] });
  const last = run.take("propose", 1, { log: createLog(9), sends: ["Append 3"] }, 9);
  run.deliver(last, 3, { log: createLog(9) });

  run.stopFaults();
  for (let tick = 0; tick < 50; tick += 1) {
    const heartbeat = run.take("tick", 1, { sends: ["Heartbeat 2", "Heartbeat 3"] });
    run.deliver(run.deliver(heartbeat, 2, { sends: ["Alive 1"] }), 1);
    run.deliver(
      run.deliver(heartbeat, 3, { sends: ["Alive 1"] }),
      1,
      tick === 30 ? { commit: 9 } : {},
    );
  }
  return run.finish();
}

/** Five members, of which n3 campaigns forever with a stale log, and the others never do. */
export function scriptLeaderless(): SavedRun {
  const run = new ScriptedRun("any", 5);
  const voters = [1, 2, 3, 4, 5];
  elect(run);
  const append = run.take("propose", 1, {
    log: [2],
    sends: ["AppendRequest 2", "AppendRequest 3"],
  });
  run.deliver(append, 2, {
    term: 2,
    log: [2],
    voters,
    note: "unsynchronized_replication_progress",
  });
  run.take("restart", 1, { leader: false, voters });

  run.stopFaults();
  for (let term = 3; term < 103; term += 1) {
    const request = run.take("tick", 3, {
      term,
      voters,
      vote: 3,
      candidate: true,
      sends: ["VoteRequest 2"],
    });
    run.deliver(run.deliver(request, 2, { term, sends: ["VoteReply 3"] }), 3);
  }
  return run.finish([5]);
}
