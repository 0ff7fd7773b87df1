/**
 * Checks whether the logs of a cluster conform to a variant of the model. They conform if the model
 * can produce each member's log and the logs agree on votes and leaders.
 */

import { minBy, sumBy } from "es-toolkit";

import type { RaftRules, VersionRules } from "../../model/raft/rules.ts";
import type { LogValidationReport } from "../../traces/format/documents.ts";
import { estimateClockSkew } from "../../traces/logs/history/clock-skew.ts";
import type { ClockSkewEstimate } from "../../traces/logs/history/clock-skew.ts";
import type { LogHistory, MemberHistory } from "../../traces/logs/history/history.ts";
import { findCrossLogContradictions, describeRejectedCandidateSteps } from "./near-misses.ts";
import { listMembersSeenInLogs } from "./expected-lines.ts";
import type { MemberSeenInLogs } from "./expected-lines.ts";
import { matchMemberLogAgainstModel } from "./match-member.ts";
import type { MemberLogMatchResult, LogMatchContext } from "./match-member.ts";
import type { NearMissModelStep } from "./near-misses.ts";
import {
  listLoggedRemainingLeaseTicks,
  selectVariantForEtcdVersion,
} from "../../traces/logs/history/versions.ts";

interface ValidationTarget {
  readonly variant: { readonly name: string; readonly rules: VersionRules };
  /** The election timeout, in ticks. */
  readonly electionTick: number;
}

/** The result for one member's log. */
interface MemberResult {
  readonly member: MemberSeenInLogs;
  readonly match: MemberLogMatchResult;
  /**
   * The first line that the model cannot produce, or null if there is none or the time limit was
   * reached first.
   */
  readonly mismatch: Mismatch | null;
}

interface Mismatch {
  readonly lineIndex: number;
  readonly nearMisses: readonly NearMissModelStep[];
  readonly refutedBy: "ownLog" | "otherLog";
}

/**
 * Checks a history against one variant. The verdict is "unknown" if `isTimeUp` stops the check
 * before it finds a line that the model cannot produce.
 */
export function validateHistory(
  history: LogHistory,
  { variant, electionTick }: ValidationTarget,
  isTimeUp: () => boolean,
): Omit<LogValidationReport, "otherConformingVariants"> {
  const members = listMembersSeenInLogs(history);
  const rules: RaftRules = {
    ...variant.rules,
    members: members.map(({ node }) => node),
    electionTick,
    heartbeatTick: 1,
    maxInflight: 256,
    oneEntryPerAppend: false,
  };
  const results = matchMemberLogs(members, { rules, members, isTimeUp });
  const clocks = estimateClockSkew(history);
  const first = findFirstMismatch(results, clocks);
  const isIncomplete = results.some(({ match }) => match.outcome === "unknown");
  const verdictWithoutMismatch = isIncomplete ? "unknown" : "conforming";
  return {
    format: "quorate-validation",
    version: 2,
    variant: variant.name,
    verdict: first === null ? verdictWithoutMismatch : "nonconforming",
    electionTick,
    lines: {
      raft: sumBy(results, ({ member }) => member.lines?.length ?? 0),
      matched: sumBy(results, matchedLinesOf),
      missing: sumBy(results, ({ match }) => match.lastStep?.state.missing ?? 0),
      ignored: sumBy(results, ({ member }) => member.ignored),
    },
    longestPrefix: results.map(summarizePrefix),
    firstImpossibleLine: first === null ? null : citeLine(first.member, first.mismatch.lineIndex),
    nearMisses: first?.mismatch.nearMisses ?? [],
    refutedBy: first?.mismatch.refutedBy ?? null,
    steps: sumBy(results, ({ match }) => match.steps),
    notes: [
      ...(first === null ? describeMissingLines(results) : []),
      ...describeClockErrors(clocks, history),
    ],
  };
}

function matchMemberLogs(
  members: readonly MemberSeenInLogs[],
  context: LogMatchContext,
): readonly MemberResult[] {
  const contradictions = findCrossLogContradictions(members);
  return members
    .filter(({ lines }) => lines !== null)
    .map((member) => {
      const match = matchMemberLogAgainstModel(member, context);
      const firstContradiction = contradictions.find(
        (contradiction) => contradiction.member === member,
      );
      const matchedLines = match.matchedLines;
      if (firstContradiction !== undefined && firstContradiction.line < matchedLines) {
        const nearMisses = [{ action: "the logged step", guard: firstContradiction.reason }];
        return {
          member,
          match,
          mismatch: { lineIndex: firstContradiction.line, nearMisses, refutedBy: "otherLog" },
        };
      }
      if (match.outcome !== "nonconforming") return { member, match, mismatch: null };
      const nearMisses = describeRejectedCandidateSteps(
        match.closestRejections,
        member.lines ?? [],
        context,
      );
      return {
        member,
        match,
        mismatch: { lineIndex: matchedLines, nearMisses, refutedBy: "ownLog" },
      };
    });
}

type FailedResult = MemberResult & { readonly mismatch: Mismatch };

/**
 * Returns the result of the member whose mismatch is earliest after correcting for clock skew, or
 * null if there is no mismatch.
 */
function findFirstMismatch(
  results: readonly MemberResult[],
  clocks: ClockSkewEstimate,
): FailedResult | null {
  const msOf = ({ member, mismatch }: FailedResult): number =>
    clocks.toReferenceMs(member.id, member.lines?.[mismatch.lineIndex]?.line.timestamp ?? null) ??
    0;
  const failed = results.filter((result): result is FailedResult => result.mismatch !== null);
  return minBy(failed, msOf) ?? null;
}

const matchedLinesOf = ({ match, mismatch }: MemberResult): number =>
  mismatch?.lineIndex ?? match.matchedLines;

function summarizePrefix(result: MemberResult): LogValidationReport["longestPrefix"][number] {
  const { name, lines } = result.member;
  const matchedLines = matchedLinesOf(result);
  const lastLine = lines?.[matchedLines - 1]?.line.location.line ?? null;
  return { member: name, matchedLines, totalLines: lines?.length ?? 0, lastLine };
}

function citeLine(
  { name, lines }: MemberSeenInLogs,
  lineIndex: number,
): LogValidationReport["firstImpossibleLine"] {
  const line = lines?.[lineIndex]?.line;
  return line === undefined ? null : { member: name, ...line.location, text: line.text };
}

/** Returns a note for each log from which lines are missing, with the location of the first gap. */
function describeMissingLines(results: readonly MemberResult[]): readonly string[] {
  return results.flatMap(({ member, match }) => {
    const count = match.lastStep?.state.missing ?? 0;
    let first = match.lastStep;
    for (let step = first; step !== null; step = step.previous)
      if (step.state.missing > 0) first = step;
    const place = first === null ? undefined : member.lines?.[first.from]?.line.location;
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

/** etcd's defaults are an election timeout of 1000 ms and a heartbeat interval of 100 ms. */
const defaultElectionTick = 10;
const defaultTickMs = 100;

/**
 * Returns the election timeout in ticks, from the logged settings or else etcd's default. A "lease
 * is not expired" line reports a number of remaining ticks, which never exceeds the timeout, so the
 * result is at least the largest number reported.
 */
export function inferElectionTick({ members }: Pick<LogHistory, "members">): number {
  const logged = members.map(({ settings }) => settings);
  const tickMs =
    logged.find(({ heartbeatMs }) => heartbeatMs !== null)?.heartbeatMs ?? defaultTickMs;
  const electionMs = logged.find((settings) => settings.electionMs !== null)?.electionMs ?? null;
  const configured = electionMs === null ? defaultElectionTick : Math.floor(electionMs / tickMs);
  return listLoggedRemainingLeaseTicks(members).reduce(
    (max, ticks) => Math.max(max, ticks),
    Math.max(2, configured),
  );
}

/**
 * Lists the variants that may have written these logs, most likely first. If a version is logged,
 * only its variant is listed. Otherwise the variant of the version inferred from the wording of the
 * log lines comes first.
 */
export function rankLikelyVariants({ members }: Pick<LogHistory, "members">): readonly string[] {
  const settings = {
    preVote: inferPreVote(members),
    tickAdvance: members.some((member) => member.settings.tickAdvance === false) ? false : null,
  };
  const hasExplicitVersion = ({ versionFrom }: MemberHistory): boolean =>
    versionFrom !== null && versionFrom !== "wording";
  const loggedVersion = members.find(hasExplicitVersion)?.version ?? null;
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
function inferPreVote(members: readonly MemberHistory[]): boolean | null {
  const configured = members.flatMap(({ settings }) => settings.preVote ?? []);
  const hasPreVotes = members.some(({ raft }) =>
    raft.some(({ parsed }) => parsed.kind === "castVote" && parsed.fields.type === "MsgPreVote"),
  );
  if (hasPreVotes || configured.includes(true)) return true;
  const hasCampaigns = members.some(({ raft }) =>
    raft.some(({ parsed }) => parsed.kind === "startingElection"),
  );
  return hasCampaigns || configured.includes(false) ? false : null;
}
