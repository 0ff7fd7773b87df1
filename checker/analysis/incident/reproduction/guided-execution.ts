/**
 * An execution of the cluster model that is *guided* by a segment: it takes a step only if the step
 * prints either nothing or the next lines of its member's log, at a time that agrees with their
 * timestamps. A tick that starts a campaign, for example, is refused unless the member's next line is
 * "is starting a new election", and is due.
 *
 * This is what makes a match true. The rest of the search only decides which steps to try.
 */

import { dropWhile, sum } from "es-toolkit";

import type { Limits } from "#checker/core/explore/limits.ts";
import type { ClusterAction } from "#model/cluster/actions.ts";
import type { ModelMemberTransition } from "#model/cluster/member-transition.ts";
import type { Member } from "#model/cluster/member.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { ClusterState, ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { RaftEvent } from "#model/raft/events.ts";
import { applyTransition } from "#model/system/successors.ts";
import type { Deadline, Deadlines } from "./deadlines.ts";
import {
  beginsMidElection,
  type SegmentLine,
  type LineReference,
  type LogSegment,
  type MemberIndex,
} from "./segments.ts";
import { electionLineKinds, eventMatchesLogLine } from "./expected-lines.ts";
import type { LookAhead } from "./look-ahead.ts";
import type { Split } from "./split-network.ts";
import type { SegmentTimingConstraints, ExecutionTime } from "./timing.ts";

/** What all executions of one search share. */
export interface GuidedExecutionContext {
  readonly segment: LogSegment;
  readonly scenario: Scenario;
  readonly cluster: ClusterTransitionSystem;
  readonly timing: SegmentTimingConstraints;
  readonly lookAhead: LookAhead;
  readonly deadlines: Deadlines;
  readonly limits: Limits;
  /** The messages that cross it can be lost at no cost. */
  readonly split: Split;
}

/** A step of an execution. The steps form a list, from the latest to the first. */
export interface GuidedStep extends Pick<ExecutionTime, "cursors" | "notBefore"> {
  readonly action: ClusterAction;
  readonly isCampaign: boolean;
  readonly previous: GuidedStep | null;
}

export const isUpAndUnpaused = ({ up, paused }: Member): boolean => up && paused === undefined;

/** An execution that prints a prefix of each member's lines. Its methods append steps to it. */
export class GuidedExecution {
  // Every field holds an immutable value, so that `clone` can share it.
  lastStep: GuidedStep | null = null;
  /** The members that have ticked, ordered from least to most recent tick. */
  tickOrder: readonly MemberIndex[] = [];
  /** The links on which the latest message was late or lost, as "from>to". */
  faultyLinks: readonly string[] = [];
  /** How many times a link has become faulty. */
  linkFaults = 0;
  /** How many times a member other than a leader has been paused. */
  followerPauses = 0;

  constructor(
    readonly context: GuidedExecutionContext,
    /** The scenario whose initial state the execution starts from. */
    readonly scenario: Scenario,
    public state: ClusterState,
    public time: ExecutionTime,
  ) {}

  clone(): GuidedExecution {
    const copy = new GuidedExecution(this.context, this.scenario, this.state, this.time);
    return Object.assign(copy, this);
  }

  get members(): readonly Member[] {
    return this.state.localStates;
  }

  get matchedLines(): number {
    return sum(this.time.cursors);
  }

  get isComplete(): boolean {
    const { members } = this.context.segment;
    return members.every(({ lines }, i) => this.time.cursors[i] === (lines?.length ?? 0));
  }

  // The next methods ask the context about the present moment of this execution.

  hasLog(member: MemberIndex): boolean {
    return this.context.lookAhead.hasLog(member);
  }

  getNextLine(member: MemberIndex): SegmentLine | undefined {
    return this.context.lookAhead.getNextLine(this.time, member);
  }

  mayHaveExited(member: MemberIndex): boolean {
    return this.context.lookAhead.mayHaveExited(this.time, member);
  }

  findDeadline(member: MemberIndex): Deadline | null {
    return this.context.deadlines.findMostUrgent(this.time, this.members[member]!, this.members);
  }

  countTicksUntil(member: MemberIndex, line?: LineReference): { fewest: number; most: number } {
    return this.context.timing.countTicksUntil(this.time, member, line);
  }

  /**
   * Takes a step of a member other than a delivery.
   *
   * @param wanted - Selects among several actions of this kind.
   * @returns False if the step is disabled or contradicts the logs. Nothing has changed then.
   */
  take(
    member: MemberIndex,
    kind: ClusterAction["kind"],
    wanted: { fires?: boolean; to?: number } = {},
  ): boolean {
    const isWanted = (action: ClusterAction) =>
      Object.entries(wanted).every(([key, value]) => Reflect.get(action, key) === value);

    // The inbox is hidden, so that the model does not compute the deliveries.
    const before = this.members[member]!;
    const transition = this.context.cluster
      .transitions(member, { ...before, inbox: [] })
      .transitions.find(({ action }) => action.kind === kind && isWanted(action));
    if (transition === undefined) return false;

    const emptiesInbox = kind === "crash" || kind === "isolate";
    if (emptiesInbox) return this.apply(member, transition);
    const localState = { ...transition.localState, inbox: before.inbox };
    return this.apply(member, { ...transition, localState });
  }

  /** Appends a transition. Returns false, and changes nothing, if it contradicts the logs. */
  apply(member: MemberIndex, transition: ModelMemberTransition): boolean {
    const { cluster, timing } = this.context;
    const { kind, action, events } = transition;

    const printed = this.countPrintedLines(member, transition);
    if (printed === null) return false;
    const takesTime = kind === "tick" || printed > 0;
    let time = takesTime ? timing.step(this.time, member, kind === "tick", printed) : this.time;
    if (time === null) return false;
    const [step] = applyTransition(cluster, this.state, member, transition, []);
    if (step === undefined) return false;

    if (kind === "restart" || kind === "resume") time = timing.startTicking(time, member);
    if (kind === "crash" || kind === "pause") time = timing.stopTicking(time, member);
    if (kind === "pause" && transition.localState.node.role !== "leader") this.followerPauses += 1;
    if (kind === "tick") this.tickOrder = [...this.tickOrder.filter((i) => i !== member), member];
    this.state = step.after;
    this.time = time;

    const { cursors, notBefore } = time;
    const isCampaign = events.some((event) => event.kind === "becameCandidate");
    this.lastStep = { action, isCampaign, cursors, notBefore, previous: this.lastStep };
    return true;
  }

  /** Returns how many of the member's next lines a transition prints, or null if it prints others. */
  private countPrintedLines(member: MemberIndex, transition: ModelMemberTransition): number | null {
    const { members } = this.context.segment;
    const { lines, followedBy } = members[member]!;
    if (transition.localState.panic !== null) return null;
    if (lines === null) return 0;

    const events = this.listVisibleEvents(member, lines, transition);
    // Before 3.4, etcd sends vote requests in Go's random map order, so any order is accepted.
    const unmatchedRequests = events.filter(({ kind }) => kind === "sentVoteRequest");
    for (const [printed, event] of events.entries()) {
      const line = lines[this.time.cursors[member]! + printed];

      // The output of a process may end in the middle of a step, but not before it.
      if (line === undefined) return printed > 0 && followedBy !== "lines" ? printed : null;
      const isOfOtherProcess = (line.restart !== undefined) !== (transition.kind === "restart");
      if (isOfOtherProcess) return printed > 0 ? printed : null;

      const candidates = event.kind === "sentVoteRequest" ? unmatchedRequests : [event];
      const match = candidates.findIndex((each) => eventMatchesLogLine(each, line, members));
      if (match === -1 || this.wouldLoseLoggedRequest(member, line)) return null;
      candidates.splice(match, 1);
    }
    return events.length;
  }

  /** Lists the events of a transition that the member's log must show. */
  private listVisibleEvents(
    member: MemberIndex,
    lines: readonly SegmentLine[],
    transition: ModelMemberTransition,
  ): RaftEvent[] {
    const { members } = this.context.segment;
    const events = transition.events.filter(({ kind }) => electionLineKinds.has(kind));

    // If the logs were cut in the middle of an election, nothing contradicts what a member prints before
    // its log begins. Two lines are tried, since the first two may be requests in either order.
    const isBeforeLog = this.time.cursors[member] === 0 && lines[0]?.line.order === 0;
    if (!isBeforeLog || !members.some((any) => beginsMidElection(any.lines?.[0]))) return events;
    const beginsLog = (event: RaftEvent) =>
      lines.slice(0, 2).some((line) => eventMatchesLogLine(event, line, members));
    return dropWhile(events, (event) => !beginsLog(event));
  }

  /** Tests whether a line sends a request that is known to have arrived, but a partition would drop it. */
  private wouldLoseLoggedRequest(sender: MemberIndex, line: SegmentLine): boolean {
    const { segment, lookAhead } = this.context;
    if (!lookAhead.hasArrived(line)) return false;
    const receiver = segment.members.findIndex(({ id }) => id === line.fields.to);
    return this.members[sender]!.isolated || this.members[receiver]!.isolated;
  }
}
