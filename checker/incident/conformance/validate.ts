/**
 * Checks whether the logs of a cluster conform to a variant of the model. They conform if the model
 * can produce each member's log and the logs together violate no invariant of Raft.
 */

import { difference, minBy, sumBy } from "es-toolkit";

import type { VersionRules } from "#model/raft/rules.ts";
import type { LogValidationReport } from "#checker/reports/validation.ts";
import { estimateClockSkew, type ClockSkewEstimate } from "#traces/logs/history/clock-skew.ts";
import type { LogHistory, MemberHistory } from "#traces/logs/history/history.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { describeRejectedCandidateSteps } from "./near-misses.ts";
import {
  getNumericLogField,
  getStringLogField,
  hoistOwnVotes,
  listMembersSeenInLogs,
  type LogLineToReproduce,
  type MemberSeenInLogs,
} from "./expected-lines.ts";
import { leaderChangeKinds } from "./candidate-steps.ts";
import {
  matchMemberLogAgainstModel,
  maxMissingLines,
  type LogMatchContext,
  type MemberLogMatchResult,
  type MemberWithLog,
} from "./match-member.ts";
import { selectVariantForEtcdVersion } from "#traces/logs/history/versions.ts";
import type { Limits } from "#checker/explore/limits.ts";

interface ValidationTarget {
  readonly variant: { readonly name: string; readonly rules: VersionRules };
  /** The election timeout, in ticks. */
  readonly electionTick: number;
  /** Whether any number of lines may be missing. By default only a few may be. */
  readonly allowsAnyGap?: boolean;
}

export type VariantValidation = Omit<LogValidationReport, "otherConformingVariants" | "violations">;

/**
 * Checks each member's log against one variant. The verdict is "unknown" if a limit stops the
 * check before it finds a line that the model cannot produce, or if many lines must be missing and
 * no filter explains it.
 */
export function validateHistory(
  history: LogHistory,
  target: ValidationTarget,
  limits: Limits,
): VariantValidation {
  const { variant, electionTick, allowsAnyGap = false } = target;
  const members = listMembersSeenInLogs(history).map((member) => ({
    ...member,
    lines: member.lines && hoistOwnVotes(member.lines),
  }));
  const isServerLog = history.members.some(({ server }) => server.length > 0);
  const logsLeaders = isServerLog || listKinds(members).some((kind) => leaderChangeKinds.has(kind));
  const context = {
    rules: createRules(members, target),
    members,
    limits,
    logsLeaders,
    allowsAnyGap,
  };
  const results = matchMembers(context);
  const clocks = estimateClockSkew(history);
  const first = findFirstMismatch(results, clocks);
  const gaps = classifyGaps(results, listKinds(members));
  const isIncomplete = results.some(({ outcome }) => outcome === "unknown");
  const verdictWithoutMismatch =
    isIncomplete || (allowsAnyGap && !gaps.isExplained) ? "unknown" : "conforming";
  const notes = first === null ? describeMissingLines(results) : [];
  const unmatchedVotes = listUnmatchedVotes(members);
  const place = unmatchedVotes[0]?.line.location;
  if (first === null && place !== undefined) {
    const votes = `${formatCountWithNoun(unmatchedVotes.length, "received vote")} ${unmatchedVotes.length === 1 ? "was" : "were"}`;
    notes.push(`no line shows that ${votes} sent, such as ${place.file}:${place.line}`);
  }
  const missing = sumBy(results, ({ lastStep }) => lastStep?.state.missing ?? 0);
  if (first === null && gaps.example !== null && allowsAnyGap)
    notes.unshift(`the logs seem to be filtered: no line is like "${gaps.example}"`);
  if (!logsLeaders && first === null)
    notes.push(
      'there are no "raft.node:" lines, as is usual for users of RawNode, so changes of leader were not checked',
    );
  return {
    format: "quorate-validation",
    version: 2,
    variant: variant.name,
    verdict: first === null ? verdictWithoutMismatch : "nonconforming",
    electionTick,
    lines: {
      raft: sumBy(results, ({ member }) => member.lines.length),
      matched: sumBy(results, ({ matchedLines }) => matchedLines),
      missing: Math.max(missing, unmatchedVotes.length),
      ignored: sumBy(results, ({ member }) => member.ignored),
    },
    longestPrefix: results.map(summarizePrefix),
    firstImpossibleLine: first === null ? null : citeUnmatchedLine(first),
    nearMisses: first === null ? [] : describeRejectedCandidateSteps(first, context),
    steps: sumBy(results, ({ steps }) => steps),
    notes: [...notes, ...describeClockErrors(clocks, history)],
  };
}

/** Returns an example of a kind of line that the members must have printed, but that no log has. */
export function findFilteredLine(
  history: LogHistory,
  members: readonly MemberSeenInLogs[],
  target: ValidationTarget,
  limits: Limits,
): string | null {
  const logged = history.members.flatMap(({ raft }) => raft.map(({ parsed }) => parsed.kind));
  if (difference(Object.keys(lineExamples), logged).length === 0) return null;
  const context = { rules: createRules(members, target), members, limits };
  const results = matchMembers({ ...context, logsLeaders: true, allowsAnyGap: true });
  return classifyGaps(results, logged).example;
}

const createRules = (members: readonly MemberSeenInLogs[], target: ValidationTarget) => ({
  ...target.variant.rules,
  // The logs are those of etcd's library, even in a program with the options of raft-basic.
  changeCounts: "onceApplied" as const,
  firstChange: "afterOldEntries" as const,
  members: members.map(({ node }) => node),
  electionTick: target.electionTick,
  heartbeatTick: 1,
  maxInflight: 256,
  oneEntryPerAppend: false,
});

const listKinds = (members: readonly MemberSeenInLogs[]): string[] =>
  members.flatMap(({ lines }) => lines ?? []).map(({ kind }) => kind);

const matchMembers = (context: LogMatchContext): MemberLogMatchResult[] =>
  context.members
    .filter((member): member is MemberWithLog => member.lines !== null)
    .map((member) => matchMemberLogAgainstModel(member, context));

/**
 * Lists the received votes and pre-votes that lack a "cast" line, although the voter's log spans
 * their term. That line may only be missing; log-invariants.ts reports the votes that are ruled out.
 */
function listUnmatchedVotes(members: readonly MemberSeenInLogs[]): LogLineToReproduce[] {
  // The voter does not log the term of a pre-vote.
  const describeVote = (line: LogLineToReproduce, voter: string, candidate: string): string => {
    const isPreVote = getStringLogField(line, "type").startsWith("MsgPreVote");
    const ids = `${getStringLogField(line, voter)} ${getStringLogField(line, candidate)}`;
    return `${ids} ${isPreVote ? "pre" : getNumericLogField(line, "term")}`;
  };
  const all = members.flatMap(({ lines }) => lines ?? []);
  const cast = new Set(
    all.filter(({ kind }) => kind === "castVote").map((line) => describeVote(line, "node", "from")),
  );
  return all.filter((line) => {
    if (line.kind !== "receivedVote" || line.fields["from"] === line.fields["node"]) return false;
    if (cast.has(describeVote(line, "from", "node"))) return false;
    const voter = members.find(({ id }) => id === line.fields["from"])?.lines ?? [];
    const hasTerm = ({ fields }: LogLineToReproduce): boolean => "term" in fields;
    const [first, last] = [voter.find(hasTerm), voter.findLast(hasTerm)];
    const term = getNumericLogField(line, "term");
    if (first === undefined || getNumericLogField(first, "term") >= term) return false;
    return (
      getNumericLogField(last!, "term") > term ||
      (last!.kind === "electedLeader" && getNumericLogField(last!, "term") === term)
    );
  });
}

/**
 * Tests whether a filter explains the missing lines. It does if all but a few of them are of kinds
 * that never occur in the logs. `example` describes one such kind.
 */
function classifyGaps(results: readonly MemberLogMatchResult[], logged: readonly string[]) {
  const loggedKinds = new Set(logged);
  const kinds: string[] = [];
  for (const { lastStep } of results)
    for (let step = lastStep; step !== null; step = step.previous) kinds.push(...step.missingKinds);
  const filtered = kinds.findLast((kind) => !loggedKinds.has(kind));
  const lines = sumBy(results, ({ member }) => member.lines.length);
  const others = kinds.filter((kind) => loggedKinds.has(kind)).length;
  return {
    isExplained: filtered !== undefined && others <= maxMissingLines(lines),
    example: filtered === undefined ? null : (lineExamples[filtered] ?? null),
  };
}

const lineExamples: Readonly<Record<string, string>> = {
  startingElection: "is starting a new election",
  becameFollower: "became follower",
  becameCandidate: "became candidate",
  sentVoteRequest: "sent MsgVote request",
  receivedVote: "received MsgVoteResp",
  tally: "has received 2 MsgVoteResp votes",
  higherTerm: "received a message with higher term",
  castVote: "cast MsgVote",
  electedLeader: "elected leader",
  lostLeader: "lost leader",
};

/**
 * Returns the result of the member whose mismatch is earliest after correcting for clock skew, or
 * null if there is no mismatch.
 */
function findFirstMismatch(
  results: readonly MemberLogMatchResult[],
  clocks: ClockSkewEstimate,
): MemberLogMatchResult | null {
  const msOf = ({ member, matchedLines }: MemberLogMatchResult): number =>
    clocks.toReferenceMs(member.id, member.lines[matchedLines]?.line.timestamp ?? null) ?? 0;
  const failed = results.filter(({ outcome }) => outcome === "nonconforming");
  return minBy(failed, msOf) ?? null;
}

function summarizePrefix({ member: { name, lines }, matchedLines }: MemberLogMatchResult) {
  const lastLine = lines[matchedLines - 1]?.line.location.line ?? null;
  return { member: name, matchedLines, totalLines: lines.length, lastLine };
}

function citeUnmatchedLine({ member: { name, lines }, matchedLines }: MemberLogMatchResult) {
  const line = lines[matchedLines]?.line;
  return line === undefined ? null : { member: name, ...line.location, text: line.text };
}

/** Returns a note for each log from which lines are missing, with the location of the first gap. */
function describeMissingLines(results: readonly MemberLogMatchResult[]): string[] {
  return results.flatMap(({ member, lastStep }) => {
    const count = lastStep?.state.missing ?? 0;
    let first = lastStep;
    for (let step = first; step !== null; step = step.previous)
      if (step.state.missing > 0) first = step;
    const place = first === null ? undefined : member.lines[first.from]?.line.location;
    if (count === 0 || place === undefined) return [];
    const lines = count === 1 ? "a line is" : `${count} lines are`;
    return [
      `${lines} missing from the log of ${member.name}, ${count === 1 ? "" : "the first "}near ${place.file}:${place.line}`,
    ];
  });
}

const describeClockErrors = (
  { offsets: differences }: ClockSkewEstimate,
  { members }: LogHistory,
): readonly string[] =>
  differences
    .filter(({ isContradictory }) => isContradictory)
    .map(({ member }) => {
      const name = members.find(({ id }) => id === member)?.name ?? member;
      return `the timestamps of ${name} are inconsistent: its clock was adjusted, or lines are out of order`;
    });

/**
 * Lists the variants that may have written these logs, most likely first. If a version is logged,
 * only its variant is listed. Otherwise the variant of the version inferred from the wording of the
 * log lines comes first.
 */
export function rankLikelyVariants(
  { members }: Pick<LogHistory, "members">,
  preVote = inferPreVote(members),
): readonly string[] {
  const settings = {
    preVote,
    tickAdvance: members.some((member) => member.settings.tickAdvance === false) ? false : null,
  };
  const loggedVersion = members.find(({ versionFrom }) => versionFrom === "line")?.version ?? null;
  const inferredVersion = members.find(({ version }) => version !== null)?.version ?? null;
  const namesOf = (versions: readonly (string | null)[]): readonly string[] =>
    versions.flatMap((version) => selectVariantForEtcdVersion(version, settings) ?? []);
  const names = loggedVersion === null ? [] : namesOf([loggedVersion]);
  // Without a logged version, the logs may also come from another program that embeds the Raft
  // library and does not enable CheckQuorum, so try "raft-basic" last.
  const all =
    names.length > 0 ? names : [...namesOf([inferredVersion, ...fallbackVersions]), "raft-basic"];
  return [...new Set(all)];
}

const fallbackVersions = ["3.5", "3.4", "3.6", "3.3", "3.1"];

/**
 * Infers from settings or votes whether PreVote is enabled. Returns null if the logs do not show
 * it.
 */
export function inferPreVote(members: readonly MemberHistory[]): boolean | null {
  const configured = members.flatMap(({ settings }) => settings.preVote ?? []);
  const hasPreVotes = members.some(({ raft }) =>
    raft.some(({ parsed: { fields } }) => "type" in fields && fields.type.startsWith("MsgPreVote")),
  );
  if (hasPreVotes || configured.includes(true)) return true;
  const hasCampaigns = members.some(({ raft }) =>
    raft.some(
      // The target of a transfer skips the pre-vote.
      ({ parsed }, i) =>
        parsed.kind === "startingElection" &&
        raft[i + 1]?.parsed.kind === "becameCandidate" &&
        raft[i - 1]?.parsed.kind !== "startedElectionForTransfer",
    ),
  );
  return hasCampaigns || configured.includes(false) ? false : null;
}
