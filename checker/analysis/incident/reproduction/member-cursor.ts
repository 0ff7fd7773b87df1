/**
 * Tracks one member while split-segments.ts reads the lines of all members in causal order. A cursor
 * knows the member's next line, the state that its earlier lines show, and the lines that it has added
 * to the current segment. For example, after "a1 became candidate at term 8", the state is term 8, with
 * a vote for a1 and no leader.
 */

import { omit } from "es-toolkit";

import type { MemberHistory } from "#checker/analysis/logs/history/history.ts";
import { noMemberId } from "#checker/analysis/logs/history/identifiers.ts";
import { processOf } from "#checker/analysis/logs/history/settings.ts";
import { mayMistakeLeader, namesResponder } from "#checker/analysis/logs/history/versions.ts";
import type { SegmentLine, SegmentMember } from "./segments.ts";
import { selectLinesToReproduce, type LogLineToReproduce } from "./expected-lines.ts";
import { applyLine, type LoggedMemberState } from "./logged-state.ts";

/** The lines that Raft prints when it starts. An excerpt may have only one of them. */
export type Restart =
  | readonly [becameFollower: LogLineToReproduce, newRaft: LogLineToReproduce]
  | readonly [either: LogLineToReproduce];

/** The member's part of the segment that is being read. */
interface SegmentPart extends Pick<SegmentMember, "stateBefore" | "restartLines"> {
  readonly lines: SegmentLine[];
}

export class MemberCursor {
  readonly #lines: readonly LogLineToReproduce[];
  #next = 0;
  #state: LoggedMemberState = {};
  #part: SegmentPart = { stateBefore: {}, lines: [], restartLines: [] };

  constructor(
    /** It is null for a member that only the cluster's size implies. */
    readonly id: string | null,
    readonly name: string,
    readonly log: MemberHistory | undefined,
  ) {
    this.#lines = log === undefined ? [] : selectLinesToReproduce(log);
  }

  /** What the lines before the cursor show. */
  get state(): LoggedMemberState {
    return this.#state;
  }

  get part(): Readonly<SegmentPart> {
    return this.#part;
  }

  get nextLine(): LogLineToReproduce | undefined {
    return this.#lines[this.#next];
  }

  get previousLine(): LogLineToReproduce | undefined {
    return this.#lines[this.#next - 1];
  }

  peek(count: number): readonly LogLineToReproduce[] {
    return this.#lines.slice(this.#next, this.#next + count);
  }

  /** Tells whether the same process goes on logging, a new one starts, or the log has ended. */
  classifyNext(): SegmentMember["followedBy"] {
    if (this.nextLine === undefined) return "nothing";
    return this.peekRestart() === null ? "lines" : "restart";
  }

  /** Returns the next lines if they are those of a start, and otherwise null. */
  peekRestart(): Restart | null {
    const [first, second] = this.peek(2);
    if (first?.kind === "newRaft") return [first];
    if (first?.kind !== "becameFollower") return null;
    if (second?.kind === "newRaft") return [first, second];

    const isFirstOfStart = first.beginsProcess && this.log?.processes[first.line.process]?.begins;
    return isFirstOfStart ? [first] : null;
  }

  /** Adds the next line, which must not be a restart, to the current segment. */
  readElectionLine(line: SegmentLine): void {
    this.#part.lines.push(line);
    this.#state = applyLine(this.#state, line);
    if ("lead" in line.fields) {
      // The step is: a higher term, "became follower", and this line.
      const cause = this.#lines[this.#next - 2]?.line.parsed;
      const isLeadMistaken =
        namesResponder(line.line.parsed, cause) &&
        mayMistakeLeader(processOf({ member: this.log!, line: line.line }));
      this.#state = { ...this.#state, isLeadMistaken };
    }
    this.#next += 1;
  }

  /** Adds a restart to the current segment, as one of its lines. */
  readRestartWithinSegment(
    first: LogLineToReproduce,
    newRaft: LogLineToReproduce,
    position: number,
  ) {
    this.#skipRestart([first, newRaft]);
    this.#part.lines.push({ ...first, position, restart: newRaft });
  }

  /** Makes a restart the beginning of the current segment, which must still be empty. */
  readRestartThatBeginsSegment(restart: Restart): void {
    this.#skipRestart(restart);
    this.#part = { stateBefore: this.#state, lines: [], restartLines: restart };
  }

  /** A missing line may have named a leader, so the member is no longer known to have none. */
  passGap(): void {
    if (this.#state.lead === noMemberId) this.#state = omit(this.#state, ["lead"]);
  }

  beginSegment(): void {
    this.#part = { stateBefore: this.#state, lines: [], restartLines: [] };
  }

  #skipRestart(restart: Restart): void {
    this.#state = { ...applyLine(this.#state, restart[0]), lead: noMemberId };
    this.#next += restart.length;
  }
}
