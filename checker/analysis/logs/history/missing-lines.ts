/**
 * Finds the lines that a member must have written, but that its log lacks. One step of Raft prints
 * several lines, and every change of term prints one, so the lines that remain prove the loss:
 *
 *     a1 is starting a new election at term 7
 *     a1 is starting a new election at term 8       "became candidate at term 8" is missing
 *
 * If a whole kind of line is missing, the log went through a *filter* such as `grep`. If the term rises
 * unannounced, a stretch of lines is missing. If a peer hears of a later term, the log's end is missing.
 */

import { maxBy, sumBy } from "es-toolkit";

import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { MemberHistory, RaftLogLine } from "./history.ts";
import { readReceipt } from "./message-edges.ts";

type LineKind = ParsedRaftLine["kind"];

const kindsByTopic = {
  votes: ["sentVoteRequest", "receivedVote"],
  receipts: ["receivedVote"],
  roles: ["becameFollower", "becameCandidate", "becamePreCandidate"],
  campaigns: ["becameCandidate", "becamePreCandidate"],
  stepDowns: ["becameFollower"],
  wins: ["becameLeader", "electedLeader"],
  leaders: ["electedLeader", "changedLeader"],
  tallies: ["tally"],
  starts: ["newRaft"],
  higherTerms: ["higherTerm", "quorumNotActive", "newRaft"],
} as const satisfies Record<string, readonly LineKind[]>;

/** A group of Raft's lines that a filter can remove. */
type LineTopic = keyof typeof kindsByTopic;

interface Writer {
  /** How many voters it has ever asked, itself included, or 0 if that is unknown. */
  readonly voters: number;
  readonly isServer: boolean;
}

/**
 * Returns the topics of which Raft prints a line shortly before and shortly after this one. Some lines
 * need a companion only if they repeat: between two "elected leader", the member must have lost one.
 */
function listCompanions(
  { kind, fields }: ParsedRaftLine,
  previous: ParsedRaftLine | undefined,
  { voters, isServer }: Writer,
): { readonly before?: LineTopic; readonly after?: LineTopic } {
  switch (kind) {
    case "startingElection":
      return { after: "campaigns" };
    case "higherTerm":
      return { after: "stepDowns" };
    case "becameCandidate":
    case "becamePreCandidate":
      return { after: "votes" };
    case "tally":
      return fields.type === "MsgVoteResp" && voters > 0 && 2 * fields.granted > voters
        ? { after: "wins" }
        : {};
    case "becameLeader":
      // A program that uses the library's RawNode lacks the lines of raft.node.
      return isServer ? { before: "receipts", after: "leaders" } : { before: "receipts" };
    case "lostLeader":
    case "changedLeader":
      return { before: "roles" };
    case "electedLeader":
      return previous?.kind === kind ? { before: "roles" } : {};
    case "sentVoteRequest":
      return previous?.kind === kind && previous.fields.term !== fields.term
        ? { before: "roles" }
        : {};
    case "receivedVote":
      if (fields.from !== fields.node) return { after: "tallies" };
      // Since 3.6, a candidate counts its own vote after the other lines of its campaign.
      if (previous?.kind === "lostLeader") return {};
      return previous?.kind !== "sentVoteRequest" ? { before: "roles" } : {};
    case "becameFollower":
      return previous?.kind === kind ? { before: "higherTerms" } : {};
    default:
      return {};
  }
}

/** The longest step that is expected at the beginning of a log: a campaign, with its requests. */
const maxLinesInStep = 8;

/** The kinds of line that stand between a change of role and the last line of its step. */
export const midStepKinds: ReadonlySet<LineKind> = new Set([
  "sentVoteRequest",
  "receivedVote",
  "tally",
  "castVote",
  "rejectedVote",
]);

/** Tests whether a log must have had lines of some topic between its first and last, but has none. */
function lacksTopic(member: MemberHistory, besideCuts: ReadonlySet<RaftLogLine>): boolean {
  const { raft } = member;
  const writer = { voters: countVoters(member), isServer: member.server.length > 0 };
  const expected = new Set<LineTopic>();
  for (const [i, { parsed }] of raft.entries()) {
    if (besideCuts.has(raft[i]!)) continue;
    const previous = raft[i - 1]?.parsed;
    const { before, after } = listCompanions(parsed, previous, writer);

    // An excerpt may begin or end in the middle of a step, and cut off a companion.
    const mayBeInFirstStep =
      previous === undefined || (i < maxLinesInStep && midStepKinds.has(previous.kind));
    if (before !== undefined && !mayBeInFirstStep) expected.add(before);
    if (after !== undefined && (i < raft.length - 1 || outlastsLastStep(member)))
      expected.add(after);
  }
  if (showsStart(member, besideCuts)) expected.add("starts");

  return [...expected].some((topic) => !hasLineOfKind(member, ...kindsByTopic[topic]));
}

/**
 * Tests whether a log has a line that only a start can print: "became follower" at term 0, or at a term
 * in which the member already is a follower.
 */
function showsStart({ raft }: MemberHistory, besideCuts: ReadonlySet<RaftLogLine>): boolean {
  let followerTerm = 0;
  // The last line may be the end of an excerpt.
  for (const [i, { parsed, location, followsDroppedLines }] of raft.slice(0, -1).entries()) {
    const mayFollowGap = followsDroppedLines || location.file !== raft[i - 1]?.location.file;
    if (mayFollowGap || (parsed.kind.startsWith("became") && parsed.kind !== "becameFollower"))
      followerTerm = 0;
    if (parsed.kind !== "becameFollower") continue;
    if (parsed.fields.term === followerTerm && !besideCuts.has(raft[i]!)) return true;
    followerTerm = parsed.fields.term;
  }
  return false;
}

/** Returns 0 unless the log has the beginning of a campaign, and so all of its requests. */
function countVoters({ raft }: MemberHistory): number {
  const hasCampaign = raft.some(({ parsed }) => parsed.kind === "becameCandidate");
  const peers = raft.flatMap(({ parsed }) =>
    parsed.kind === "sentVoteRequest" ? parsed.fields.to : [],
  );
  return hasCampaign && peers.length > 0 ? new Set(peers).size + 1 : 0;
}

/**
 * Tests whether a log goes on for over a second after its last Raft line. That step must then be
 * complete, so a missing companion line cannot be due to the end of the log.
 */
function outlastsLastStep({ raft, server }: MemberHistory): boolean {
  const [step, last] = [raft.at(-1)?.timestamp, server.at(-1)?.timestamp];
  if (step == null || step.basis !== last?.basis) return false;
  return last.ms - step.ms > 1000 + step.resolutionMs;
}

const hasLineOfKind = ({ raft }: MemberHistory, ...kinds: LineKind[]): boolean =>
  raft.some(({ parsed }) => kinds.includes(parsed.kind));

/**
 * Lists the members whose logs a filter has touched.
 *
 * @param besideCuts - The lines whose companion may be a cut line, and so show no filter.
 */
export function listFilteredMembers(
  members: readonly MemberHistory[],
  besideCuts: ReadonlySet<RaftLogLine> = new Set(),
): MemberHistory[] {
  const proven = members.filter((member) => lacksTopic(member, besideCuts));
  const lackTogether =
    lackAll("roles", members, countStartsAndCampaigns) || lackAll("votes", members, countCampaigns);
  if (proven.length === 0 && !lackTogether) return [];

  // Too few lines may be left of one log to show the filter that the others went through. Any log with
  // a start or a lost election has "became follower", so one without that line is suspect.
  return members.filter(
    (member) => proven.includes(member) || !hasLineOfKind(member, "becameFollower"),
  );
}

/**
 * Tests for a filter that shows only in all logs together. The edge of an excerpt may cut a topic off one
 * step, but not off all of several.
 *
 * @param countSteps - Counts a member's steps that print a line of the topic.
 */
function lackAll(
  topic: LineTopic,
  members: readonly MemberHistory[],
  countSteps: (member: MemberHistory) => number,
): boolean {
  if (members.some((member) => hasLineOfKind(member, ...kindsByTopic[topic]))) return false;
  return sumBy(members, countSteps) > 1;
}

const countCampaigns = ({ raft }: MemberHistory): number =>
  raft.filter(({ parsed: { kind } }) => kind === "becameCandidate" || kind === "becamePreCandidate")
    .length;

function countStartsAndCampaigns({ raft, server }: MemberHistory): number {
  const inRaft = raft.filter(
    ({ parsed: { kind } }) => kind === "newRaft" || kind === "startingElection",
  );
  // A server advances its ticks just after a start. Before the first Raft line, that start has no other sign.
  const firstRaftOrder = raft[0]?.order ?? 0;
  const earlier = server.filter(
    ({ event, order }) => event.kind === "tickAdvance" && order < firstRaftOrder,
  );
  return inRaft.length + earlier.length;
}

/** Returns the term that a member was in after a line, if the line states it. */
export function readOwnTerm({ kind, fields }: ParsedRaftLine): number | undefined {
  if (!("term" in fields) || kind === "newRaft") return undefined;
  // In `restored snapshot [index: 90, term: 7]`, the term is the snapshot's. Lines about votes have an
  // index too, but they call its term "logterm".
  const isTermOfEntry = "index" in fields && !("logTerm" in fields);
  return isTermOfEntry ? undefined : fields.term;
}

/** Tests whether `cause` begins the step in which a member enters the term that `effect` reports. */
export const announcesTerm = (cause: ParsedRaftLine, effect: ParsedRaftLine): boolean =>
  (cause.kind === "higherTerm" &&
    effect.kind === "becameFollower" &&
    effect.fields.term === cause.fields.messageTerm) ||
  (cause.kind === "startingElection" &&
    effect.kind === "becameCandidate" &&
    effect.fields.term === cause.fields.term + 1);

/** Returns the lines before which a member's term rose without the line that reports a new term. */
export function listTermJumps({ raft }: MemberHistory): RaftLogLine[] {
  const jumps: RaftLogLine[] = [];
  let knownTerm: number | undefined;
  for (const [i, line] of raft.entries()) {
    const { kind, fields } = line.parsed;
    const term = readOwnTerm(line.parsed);
    if (term === undefined) continue;

    // A new member, and one that was given other data, can begin in any term.
    const isStart =
      knownTerm === 0 ||
      line.process !== raft[i - 1]?.process ||
      raft[i + 1]?.parsed.kind === "newRaft";
    const allowedRise = kind === "becameCandidate" ? 1 : 0;
    const hasJumped = knownTerm !== undefined && term > knownTerm + allowedRise;
    if (hasJumped && !isStart && !line.followsDroppedLines) jumps.push(line);

    knownTerm = kind === "higherTerm" ? fields.messageTerm : term;
  }
  return jumps;
}

/** Finds a line that reports a message from a later term than its sender's log reaches. */
export function findUnloggedMessage(members: readonly MemberHistory[]): RaftLogLine | undefined {
  const highestTerms = new Map(members.map((member) => [member.id, findHighestTerm(member)]));
  const lines = members.flatMap(({ raft }) => raft);
  return lines.find(({ parsed }) => {
    const receipt = readReceipt(parsed);
    // A pre-vote carries a term that its sender has not reached.
    if (receipt?.term == null || receipt.type?.startsWith("MsgPreVote")) return false;
    return receipt.term > (highestTerms.get(receipt.from) ?? Infinity);
  });
}

function findHighestTerm({ raft }: MemberHistory): number | undefined {
  const terms = raft.flatMap(({ parsed }) => readOwnTerm(parsed) ?? []);
  return maxBy(terms, (term) => term);
}
