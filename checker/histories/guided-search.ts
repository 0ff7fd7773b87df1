/**
 * Searches the cluster model for an execution that prints the log lines of an episode (the period
 * from a disruption until the members agree on a leader, see episodes.ts).
 *
 * A step is explored only if it prints either nothing or the next lines of its member's server log,
 * and only if its timing is consistent with the logged timestamps. The search starts with a
 * synchronous network and no faults, and then raises the number of allowed deviations (such as a
 * late message or a crash) by one at a time. This is the approach of delay-bounded scheduling
 * (Emmi, Qadeer and Rakamarić, 2011). If the search stops matching new lines, it moves on to the
 * next bound, and returns to the unfinished lower bounds in a later pass. As a result, a trace has
 * few deviations but not always the fewest. The search is incomplete: a trace may exist even if
 * none is found.
 */

import { createUnreducedCluster } from "../../model/cluster/cluster.ts";
import type { ModelMemberTransition } from "../../model/cluster/member-transition.ts";
import type { ClusterAction } from "../../model/cluster/actions.ts";
import type { Member } from "../../model/cluster/member.ts";
import {
  defaultSearchConfig,
  zeroFaultBudgets,
  overrideSearchConfig,
} from "../../model/cluster/config.ts";
import type { SearchConfig } from "../../model/cluster/config.ts";
import { createInitialState, getScenarioClusterSettings } from "../../model/cluster/scenarios.ts";
import type { Scenario } from "../../model/cluster/scenarios.ts";
import type { ClusterTransitionSystem } from "../../model/cluster/system.ts";
import type { RaftVariant } from "../../model/cluster/variants.ts";
import { memoizeByObject } from "../../model/memoize.ts";
import { lastIndex } from "../../model/raft/log.ts";
import type { ModelClusterState } from "../../traces/format/record.ts";
import { eventMatchesLogLine } from "./match-member.ts";
import { applyTransition } from "../explore/successors.ts";
import { electionLineKinds, listEpisodeLines, findMemberRestartedInEpisode } from "./episodes.ts";
import type { LogEpisode } from "./episodes.ts";
import { listLoggedLastEntries, rewindBeforeLatestClientWrites } from "./initial-state.ts";
import type { EpisodeTimingConstraints, EpisodeMatchProgress } from "./timing.ts";
import type { DifferenceBoundMatrix } from "./clock-zone.ts";

/** The last state of an execution that prints a prefix of each member's lines. */
export interface GuidedSearchNode extends EpisodeMatchProgress {
  /** The scenario whose initial state the execution starts from. */
  readonly scenario: Scenario;
  readonly state: ModelClusterState;
  readonly zone: DifferenceBoundMatrix;
  readonly matchedLines: number;
  /** The total number of ticks of all members since the last matched line. */
  readonly silentTicks: number;
  /** The members that have ticked, ordered from least to most recent tick. */
  readonly tickOrder: readonly number[];
  readonly previous: { readonly node: GuidedSearchNode; readonly action: ClusterAction } | null;
}

export interface GuidedSearchLimits {
  readonly maxStates: number;
  readonly isTimeUp: () => boolean;
}

interface GuidedSearchResult {
  /** The execution that matches the most lines. */
  readonly best: GuidedSearchNode;
  readonly states: number;
  /** The reason why the search stopped, or null if `best` matches every line. */
  readonly stopReason: "states" | "time" | "exhausted" | null;
}

/**
 * A fault budget that is never exhausted. The search bounds faults by counting deviations instead.
 */
const unlimited = 1_000_000;

/**
 * The network and bounds of the search. Links are FIFO, so inboxes record the send order and a
 * reordered delivery can be counted as a deviation.
 */
export const guidedSearchConfig: SearchConfig = overrideSearchConfig(defaultSearchConfig, {
  delay: "async",
  skew: "async",
  loss: unlimited,
  capacity: 256,
});

/**
 * How long an execution may go without matching a line, in election timeouts. There is no need to
 * wait longer, because a member without a leader logs a campaign within two timeouts.
 */
const maxSilentTimeouts = 3;

/** The number of states without a newly matched line after which one more deviation is allowed. */
const maxStatesWithoutProgress = 10_000;
const maxStatesWithoutProgressAfterDeviation = 1500;

/**
 * How much the deviation bound grows with each pass. Whenever an execution matches more lines than
 * any earlier one, the bound is also raised to at least that execution's number of deviations plus
 * this value.
 */
const deviationsPerPass = 4;

/**
 * The maximum number of client writes that are tried in order to reach a logged index. Writes do
 * not count as deviations, so without a limit they could use up the whole state budget.
 */
const maxWritesPerTerm = 2000;

/** A successor that is computed only when the search reaches it. */
type PendingNode = () => GuidedSearchNode | null;

/** A single-use search for an execution that prints the lines of one episode. */
export class LogGuidedSearch {
  private readonly episode: LogEpisode;
  private readonly timing: EpisodeTimingConstraints;
  private readonly scenario: Scenario;
  private readonly cluster: ClusterTransitionSystem;
  /**
   * The index of the member whose failure most likely began the episode, or null if none failed.
   */
  private readonly suspectedMember: number | null;
  /**
   * The highest Raft index that a line mentions for each term. Client writes are tried up to that
   * index.
   */
  private readonly lastIndexByTerm = new Map<number, number>();
  /** Stacks of pending nodes, by number of deviations and then by number of matched lines. */
  private readonly queue: PendingNode[][][] = [];
  private readonly visited = new Map<string, DifferenceBoundMatrix[]>();
  private readonly memberKey = memoizeByObject((member: Member) =>
    this.cluster.localStateKey(member),
  );

  constructor(
    episode: LogEpisode,
    variant: RaftVariant,
    scenario: Scenario,
    timing: EpisodeTimingConstraints,
  ) {
    this.episode = episode;
    this.timing = timing;
    const transfers = listEpisodeLines(episode).filter(
      ({ kind }) => kind === "startedElectionForTransfer",
    ).length;
    this.suspectedMember = transfers > 0 ? null : findSuspectedMember(episode, scenario);
    this.scenario = {
      ...scenario,
      targets: episode.members.map(({ node }) => node),
      budgets: {
        ...zeroFaultBudgets,
        crashes: unlimited,
        partitions: unlimited,
        heals: unlimited,
        proposals: unlimited,
        transfers,
      },
    };
    const rules = { ...variant.rules, ...getScenarioClusterSettings(scenario) };
    this.cluster = createUnreducedCluster(variant.name, rules, this.scenario, guidedSearchConfig);
    for (const { term, last } of listLoggedLastEntries(episode)) {
      this.lastIndexByTerm.set(term, Math.max(last, this.lastIndexByTerm.get(term) ?? 0));
    }
  }

  run({ maxStates, isTimeUp }: GuidedSearchLimits): GuidedSearchResult {
    const totalLines = listEpisodeLines(this.episode).length;
    let best = this.createRoot(this.scenario, 0);
    let states = 0;
    this.enqueueRoots();
    for (let pass = 1; this.queue.some((stacks) => stacks.length > 0); pass += 1) {
      let maxDeviations = pass * deviationsPerPass;
      for (let deviations = 0; deviations <= maxDeviations; deviations += 1) {
        const maxStalledStates =
          pass *
          (deviations === 0 ? maxStatesWithoutProgress : maxStatesWithoutProgressAfterDeviation);
        for (let stalledStates = 0; stalledStates < maxStalledStates; stalledStates += 1) {
          const node = this.dequeue(deviations);
          if (node === null) break;
          states += 1;
          if (node.matchedLines > best.matchedLines) {
            best = node;
            stalledStates = 0;
            maxDeviations = Math.max(maxDeviations, deviations + deviationsPerPass);
          }
          if (node.matchedLines === totalLines) return { best, states, stopReason: null };
          if (states >= maxStates) return { best, states, stopReason: "states" };
          if (isTimeUp()) return { best, states, stopReason: "time" };
          this.expand(node, deviations);
        }
      }
    }
    return { best, states, stopReason: "exhausted" };
  }

  /** Returns the unvisited node with this many deviations that matches the most lines, if any. */
  private dequeue(deviations: number): GuidedSearchNode | null {
    const stacks = this.queue[deviations] ?? [];
    while (stacks.length > 0) {
      const pending = stacks.at(-1)?.pop();
      if (pending === undefined) stacks.pop();
      const node = pending?.() ?? null;
      if (node === null) continue;
      const key = `${node.state.localStates.map(this.memberKey).join("|")}|${node.ticks.join()}|${node.tickOrder.join()}|${node.cursors.join()}`;
      const zones = this.visited.get(key) ?? [];
      if (zones.some((zone) => zone.includes(node.zone))) continue;
      this.visited.set(key, [...zones.filter((zone) => !node.zone.includes(zone)), node.zone]);
      return node;
    }
    return null;
  }

  private enqueue(deviations: number, matchedLines: number, pending: PendingNode): void {
    ((this.queue[deviations] ??= [])[matchedLines] ??= []).push(pending);
  }

  private enqueueRoots(): void {
    const { scenario } = this;
    const isRejoin = findMemberRestartedInEpisode(this.episode) !== undefined;
    // If the leader's first line depends on its election timer, try every initial timer value.
    const leader = this.episode.members.find((_, i) => scenario.cluster?.[i]?.role === "leader");
    const isTimerLogged = ["leaseNotExpired", "quorumNotActive"].includes(
      leader?.lines?.[0]?.kind ?? "",
    );
    for (
      let electionElapsed = isTimerLogged ? scenario.electionTick - 1 : 0;
      electionElapsed >= 0;
      electionElapsed -= 1
    ) {
      const cluster = (scenario.cluster ?? []).map((member) =>
        member.role === "leader" ? { ...member, electionElapsed } : member,
      );
      this.enqueue(0, 0, () => this.createRoot({ ...scenario, cluster }, 0));
      this.enqueue(1, 1, () =>
        this.createRoot({ ...scenario, cluster: rewindBeforeLatestClientWrites(cluster) }, 0),
      );
      // A server with a large database starts ticking long after Raft has logged its restart, so
      // also try an unbounded startup delay, at the cost of two deviations.
      if (isRejoin) this.enqueue(2, 0, () => this.createRoot({ ...scenario, cluster }, Infinity));
    }
  }

  private createRoot(scenario: Scenario, startupMs: number): GuidedSearchNode {
    const zeros = this.episode.members.map(() => 0);
    return {
      scenario,
      state: createInitialState(this.cluster.rules, scenario, guidedSearchConfig),
      zone: this.timing.initialZone(startupMs),
      ticks: zeros,
      cursors: zeros,
      matchedLines: 0,
      silentTicks: 0,
      tickOrder: [],
      previous: null,
    };
  }

  private expand(node: GuidedSearchNode, deviations: number): void {
    for (const [i, member] of node.state.localStates.entries()) {
      const enqueueSuccessor = (transition: ModelMemberTransition, cost: number | null): void => {
        const printed = cost === null ? null : this.countMatches(node, i, transition);
        if (cost === null || printed === null) return;
        // In the initial state, try crashes and partitions before other steps that print nothing.
        // There are only a few of them, and they are a common cause of elections.
        const priorityBoost =
          node.previous === null && (transition.kind === "crash" || transition.kind === "isolate")
            ? 1
            : 0;
        this.enqueue(deviations + cost, node.matchedLines + printed + priorityBoost, () =>
          this.createSuccessor(node, i, transition, printed),
        );
      };
      for (const transition of this.cluster.transitions(i, member).transitions)
        enqueueSuccessor(transition, this.countDeviations(node, i, transition));
      for (const transition of this.reorderedDeliveries(i, member)) enqueueSuccessor(transition, 1);
    }
  }

  /**
   * Returns the deliveries in which a message overtakes earlier ones from the same sender. This can
   * happen because etcd uses several streams per peer.
   */
  private reorderedDeliveries(i: number, member: Member): ModelMemberTransition[] {
    const { inbox } = member;
    return inbox.flatMap((envelope, position) => {
      const { from, type } = envelope.message;
      const head = inbox.findIndex(({ message }) => message.from === from);
      if (inbox[head]?.message.type === type) return [];
      const reordered = {
        ...member,
        inbox: inbox.toSpliced(position, 1).toSpliced(head, 0, envelope),
      };
      const { transitions } = this.cluster.transitions(i, reordered);
      return transitions.filter(
        ({ action }) => action.kind === "deliver" && action.message === envelope.message,
      );
    });
  }

  /**
   * Returns the number of deviations from a healthy synchronous cluster that a transition adds, or
   * null if the transition should not be explored.
   */
  private countDeviations(
    node: GuidedSearchNode,
    i: number,
    { kind }: ModelMemberTransition,
  ): number | null {
    const { localStates } = node.state;
    const member = localStates[i]!;
    const { lines, followedBy } = this.episode.members[i]!;
    const isIdle = localStates.every(({ inbox }) => inbox.length === 0);
    const isStart = node.ticks.every((ticks) => ticks === 0);
    const faultCost = i === this.suspectedMember ? 0 : 1;
    switch (kind) {
      case "tick": {
        if (node.silentTicks > maxSilentTimeouts * this.scenario.electionTick * localStates.length)
          return null;
        const isAhead = localStates.some(({ up }, j) => up && node.ticks[j]! < node.ticks[i]!);
        const awaitsPeers = member.pendingAdvanceTicks > 0 && !member.isolated;
        // Members normally tick in the same order in every heartbeat interval. Jitter can swap two
        // ticks that are close together, so ticking out of turn is allowed but counts as a
        // deviation.
        const isOutOfTurn =
          isAhead || (node.ticks[i]! > 0 && node.tickOrder.find((j) => localStates[j]!.up) !== i);
        const lacksFault = this.suspectedMember !== null && node.previous === null;
        return isIdle && !isOutOfTurn && !awaitsPeers && !lacksFault ? 0 : 1;
      }
      case "lose":
        return 2;
      case "isolate":
        return isStart ? faultCost : null;
      case "heal":
        return isIdle && !isStart && this.expectsContact(node, i) ? 0 : null;
      case "crash": {
        const hasLoggedAll = followedBy !== "lines" && node.cursors[i] === (lines?.length ?? 0);
        if (!hasLoggedAll || member.isolated) return null;
        // After the first tick, a member that stops logging is more likely to be affected by a late
        // or lost message than to have crashed, so a crash costs more.
        return isStart ? faultCost : 3;
      }
      case "propose": {
        const { role, term, log } = member.node;
        const missing = (this.lastIndexByTerm.get(term) ?? 0) - lastIndex(log);
        return role === "leader" && missing > 0 && missing <= maxWritesPerTerm ? 0 : null;
      }
      default:
        return 0;
    }
  }

  /**
   * Tests whether some member's next line shows a message to or from member `i`, in which case the
   * partition that isolates `i` may have to heal now.
   */
  private expectsContact({ cursors }: GuidedSearchNode, i: number): boolean {
    const { members } = this.episode;
    // The partition of the suspected member does not heal before the first line is matched. In
    // addition, a partition lasts until the member has logged the campaigns that it started while
    // isolated. If the member has two or more campaigns left to match, lines that were logged after
    // the second of them are therefore ignored.
    const pending = members[i]!.lines?.slice(cursors[i]) ?? [];
    if (i === this.suspectedMember && cursors.every((cursor) => cursor === 0)) return false;
    const lastPosition =
      pending.filter(({ kind }) => kind === "startingElection")[1]?.position ?? Infinity;
    return members.some(({ lines }, j) => {
      const line = lines?.[cursors[j]!];
      if (line === undefined) return false;
      if (line.position > lastPosition) return false;
      if (j === i) return line.kind !== "startingElection" && line.kind !== "quorumNotActive";
      return (line.fields["from"] ?? line.fields["lead"]) === members[i]!.id;
    });
  }

  /**
   * Returns how many of the member's next lines a transition prints, or null if it prints a
   * different line or panics.
   */
  private countMatches(
    node: GuidedSearchNode,
    i: number,
    transition: ModelMemberTransition,
  ): number | null {
    const { members } = this.episode;
    const { lines, followedBy } = members[i]!;
    if (transition.localState.panic !== null) return null;
    if (lines === null) return 0;
    const events = transition.events.filter(({ kind }) => electionLineKinds.has(kind));
    // Before 3.4, etcd sends vote requests in Go's random map order, so accept them in any order.
    const requests = events.filter(({ kind }) => kind === "sentVoteRequest");
    for (const [count, event] of events.entries()) {
      const line = lines[node.cursors[i]! + count];
      // A server log may end in the middle of a step.
      if (line === undefined) return count > 0 && followedBy !== "lines" ? count : null;
      const candidates = event.kind === "sentVoteRequest" ? requests : [event];
      const matchIndex = candidates.findIndex((candidate) =>
        eventMatchesLogLine(candidate, line, members),
      );
      if (matchIndex === -1) return null;
      candidates.splice(matchIndex, 1);
    }
    return events.length;
  }

  /** Applies a transition. Returns null if it is disabled or contradicts the timestamps. */
  private createSuccessor(
    node: GuidedSearchNode,
    i: number,
    transition: ModelMemberTransition,
    printed: number,
  ): GuidedSearchNode | null {
    const ticked = transition.kind === "tick" ? 1 : 0;
    const ticks = node.ticks.with(i, node.ticks[i]! + ticked);
    const cursors = node.cursors.with(i, node.cursors[i]! + printed);
    const zone = this.timing.step(
      node.zone,
      node,
      { ticks, cursors },
      (member) => node.state.localStates[member]!.up,
    );
    if (zone === null) return null;
    const [step] = applyTransition(this.cluster, node.state, i, transition, []);
    if (step === undefined) return null;
    return {
      scenario: node.scenario,
      state: step.after,
      zone,
      ticks,
      cursors,
      matchedLines: node.matchedLines + printed,
      silentTicks: printed > 0 ? 0 : node.silentTicks + ticked,
      tickOrder: ticked === 0 ? node.tickOrder : [...node.tickOrder.filter((j) => j !== i), i],
      previous: { node, action: transition.action },
    };
  }
}

/**
 * Returns the index of the member whose failure most likely began the episode, or null if the
 * episode can be explained without a failure. If the leader's server log is available and no peer
 * responds to the first campaign before the candidate campaigns again, the candidate is assumed to
 * be partitioned. Otherwise the leader is assumed to have failed.
 */
function findSuspectedMember(episode: LogEpisode, { cluster = [] }: Scenario): number | null {
  const leader = cluster.findIndex(({ role }) => role === "leader");
  if (leader === -1 || findMemberRestartedInEpisode(episode) !== undefined) return null;
  if (cluster.some(({ term }) => term > cluster[leader]!.term)) return null;
  const lines = listEpisodeLines(episode);
  const first = episode.members.findIndex((member) => member.lines?.[0] === lines[0]);
  const id = episode.members[first]?.id;
  const next = lines
    .slice(1)
    .find(({ kind, fields }) => kind === "startingElection" || fields["node"] !== id);
  const isUnanswered = next === undefined || next.fields["node"] === id;
  return isUnanswered && episode.members[leader]?.lines !== null ? first : leader;
}
