/** Templates that both print and parse the log lines of etcd's Raft library. */

import type { RaftEvent, RaftEventKind } from "../../../model/raft/events.ts";
import { compileLineTemplate } from "./line-template.ts";
import type {
  NodeIdFormatter,
  LogLevel,
  ParsedTemplateFields,
  LineTemplate,
} from "./line-template.ts";

/** The versions that changed some wording. A line inherits the wording of the previous version. */
export type LogWordingVersion = "3.1" | "3.4" | "3.5";

export interface LogLine {
  readonly level: LogLevel;
  readonly text: string;
  /** "node" lines come from node.go. */
  readonly source: "raft" | "node";
}

/** Templates by level, from parts of their text. */
const line = <const Parts extends Texts>(...parts: Parts) =>
  compileLineTemplate("I", joined(parts));
const debug = <const Parts extends Texts>(...parts: Parts) =>
  compileLineTemplate("D", joined(parts));
const warning = <const Parts extends Texts>(...parts: Parts) =>
  compileLineTemplate("W", joined(parts));

type Texts = readonly string[];
type Joined<Parts extends Texts> = Parts extends readonly [
  infer First extends string,
  ...infer Rest extends Texts,
]
  ? `${First}${Joined<Rest>}`
  : "";
const joined = <Parts extends Texts>(parts: Parts) => parts.join("") as Joined<Parts>;

interface Printable<Fields> {
  readonly level: LogLevel;
  readonly print: (fields: Fields, idOf: NodeIdFormatter) => string;
}

/** The wording of both versions, or of each version that has the line. */
type Worded<Line> = Line | { readonly [Version in LogWordingVersion]?: Line };

/** Every kind must have its line, and every field of a line must be a field of its event. */
type Lines = {
  readonly [Kind in RaftEventKind]: Worded<Printable<Extract<RaftEvent, { readonly kind: Kind }>>>;
};

const position = "{node:hex} [logterm: {logTerm:dec}, index: {index:dec}]";
const voter = "{node:hex} [logterm: {logTerm:dec}, index: {index:dec}, vote: {vote:hex}]";
const request = "{from:hex} [logterm: {messageLogTerm:dec}, index: {messageIndex:dec}]";

const snapshot = "[index: {index:dec}, term: {term:dec}]";
const longLog =
  "{node:hex} [commit: {commit:dec}, lastindex: {lastIndex:dec}, lastterm: {lastTerm:dec}]";
const leadersLog = "{node:hex} [firstindex: {firstIndex:dec}, commit: {commit:dec}]";
const sendsSnapshot = `${leadersLog} sent snapshot${snapshot} to {peer:hex}` as const;
const resumes = "resumed sending replication messages to {peer:hex}";
/** What a leader knows of a peer. */
const flags31 = "waiting = {waiting:bool}, pendingSnapshot = {pendingSnapshot:dec}";
const progress31 =
  `next = {next:dec}, match = {match:dec}, state = {state:progress31}, ${flags31}` as const;
const flags34 =
  "{isLearner:orLearner}{waiting:orPaused}{pendingSnapshot:orPending}{recentActive:orInactive}";
const window34 = "{inflights:orInflight}{windowFull:orFull}";
const progress34 =
  `{state:progress34} match={match:dec} next={next:dec}${flags34}${window34}` as const;

/** raft.go, log.go, log_unstable.go; node.go where they begin with raft.node. */
export const raftLineTemplates = {
  becameFollower: line("{node:hex} became follower at term {term:dec}"),
  becameCandidate: line("{node:hex} became candidate at term {term:dec}"),
  becamePreCandidate: line("{node:hex} became pre-candidate at term {term:dec}"),
  becameLeader: line("{node:hex} became leader at term {term:dec}"),
  newRaft: line(
    "newRaft {node:hex} [peers: [{peers:hexList}], term: {term:dec}, commit: {commit:dec}, ",
    "applied: {applied:dec}, lastindex: {lastIndex:dec}, lastterm: {lastTerm:dec}]",
  ),
  switchedConfiguration: {
    "3.4": line(
      "{node:hex} switched to configuration voters=({voters:decIds}){learners:orLearners}",
    ),
  },
  startingElection: line("{node:hex} is starting a new election at term {term:dec}"),
  sentVoteRequest: line(`${position} sent {type:voteAsked} request to {to:hex} at term {term:dec}`),
  receivedVote: line("{node:hex} received {type:voteAnswer} from {from:hex} at term {term:dec}"),
  receivedVoteRejection: line(
    "{node:hex} received {type:voteAnswer} rejection from {from:hex} at term {term:dec}",
  ),
  tally: {
    "3.1": line(
      "{node:hex} [quorum:{quorum:dec}] has received {granted:dec} {type:voteAnswer} votes ",
      "and {rejected:dec} vote rejections",
    ),
    "3.4": line(
      "{node:hex} has received {granted:dec} {type:voteAnswer} votes ",
      "and {rejected:dec} vote rejections",
    ),
  },
  higherTerm: line(
    "{node:hex} [term: {term:dec}] received a {type:message} message with higher term ",
    "from {from:hex} [term: {messageTerm:dec}]",
  ),
  lowerTerm: line(
    "{node:hex} [term: {term:dec}] ignored a {type:message} message with lower term ",
    "from {from:hex} [term: {messageTerm:dec}]",
  ),
  leaseNotExpired: line(
    `${voter} ignored {type:voteAsked} from ${request} at term {term:dec}: `,
    "lease is not expired (remaining ticks: {remaining:dec})",
  ),
  castVote: line(`${voter} cast {type:voteAsked} for ${request} at term {term:dec}`),
  rejectedVote: line(`${voter} rejected {type:voteAsked} from ${request} at term {term:dec}`),
  quorumNotActive: warning("{node:hex} stepped down to follower since quorum is not active"),
  droppedProposal: line("{node:hex} no leader at term {term:dec}; dropping proposal"),
  droppedTransfer: line("{node:hex} no leader at term {term:dec}; dropping leader transfer msg"),
  droppedReadIndex: line("{node:hex} no leader at term {term:dec}; dropping index reading msg"),
  startedElectionForTransfer: line(
    "{node:hex} [term {term:dec}] received MsgTimeoutNow from {from:hex} ",
    "and starts an election to get leadership.",
  ),
  ignoredTimeoutNow: debug(
    "{node:hex} [term {term:dec} state {role:role}] ignored MsgTimeoutNow from {from:hex}",
  ),
  foundConflict: line(
    "found conflict at index {index:dec} ",
    "[existing term: {existingTerm:dec}, conflicting term: {conflictingTerm:dec}]",
  ),
  replacedUnstable: line("replace the unstable entries from index {index:dec}"),
  rejectedAppend: {
    "3.1": debug(
      `${position} rejected msgApp [logterm: {messageLogTerm:dec}, index: {index:dec}] `,
      "from {from:hex}",
    ),
    "3.4": debug(
      `${position} rejected MsgApp [logterm: {messageLogTerm:dec}, index: {index:dec}] `,
      "from {from:hex}",
    ),
  },
  receivedAppendRejection: {
    "3.1": debug(
      "{node:hex} received msgApp rejection(lastindex: {lastIndex:dec}) ",
      "from {from:hex} for index {index:dec}",
    ),
    "3.4": debug(
      "{node:hex} received MsgAppResp(MsgApp was rejected, lastindex: {lastIndex:dec}) ",
      "from {from:hex} for index {index:dec}",
    ),
    "3.5": debug(
      "{node:hex} received MsgAppResp(rejected, hint: (index {lastIndex:dec}, term {logTerm:dec})) ",
      "from {from:hex} for index {index:dec}",
    ),
  },
  decreasedProgress: {
    "3.1": debug(`{node:hex} decreased progress of {peer:hex} to [${progress31}]`),
    "3.4": debug(`{node:hex} decreased progress of {peer:hex} to [${progress34}]`),
  },
  sentSnapshot: {
    "3.1": debug(`${sendsSnapshot} [${progress31}]`),
    "3.4": debug(`${sendsSnapshot} [${progress34}]`),
  },
  heldBackSnapshot: debug("ignore sending snapshot to {to:hex} since it is not recently active"),
  pausedForSnapshot: {
    "3.1": debug(`{node:hex} paused sending replication messages to {peer:hex} [${progress31}]`),
    "3.4": debug(`{node:hex} paused sending replication messages to {peer:hex} [${progress34}]`),
  },
  recoveredFromSnapshot: {
    "3.1": debug(`{node:hex} snapshot aborted, ${resumes} [${progress31}]`),
    "3.4": debug(`{node:hex} recovered from needing snapshot, ${resumes} [${progress34}]`),
  },
  snapshotSucceeded: {
    "3.1": debug(`{node:hex} snapshot succeeded, ${resumes} [${progress31}]`),
    "3.4": debug(`{node:hex} snapshot succeeded, ${resumes} [${progress34}]`),
  },
  snapshotFailed: {
    "3.1": debug(`{node:hex} snapshot failed, ${resumes} [${progress31}]`),
    "3.4": debug(`{node:hex} snapshot failed, ${resumes} [${progress34}]`),
  },
  restoringSnapshot: {
    "3.1": line(`${longLog} starts to restore snapshot ${snapshot}`),
    "3.4": line(
      "log [committed={commit:dec}, applied={applied:dec}, {offset:offset}] ",
      `starts to restore snapshot ${snapshot}`,
    ),
  },
  restoredSnapshot: line(`${longLog} restored snapshot ${snapshot}`),
  fastForwarded: line(`${longLog} fast-forwarded commit to snapshot ${snapshot}`),
  tookSnapshot: line(`{node:hex} [commit: {commit:dec}] restored snapshot ${snapshot}`),
  ignoredSnapshot: line(`{node:hex} [commit: {commit:dec}] ignored snapshot ${snapshot}`),
  refusedChange: line(
    "{node:hex} ignoring conf change {change:change} at config voters=({voters:decIds}){learners:orLearners}: ",
    "possible unapplied conf change at index {index:dec} (applied to {applied:dec})",
  ),
  changeNotApplied: warning(
    "{node:hex} cannot campaign at term {term:dec} since there are still{count:orCount} ",
    "pending configuration changes to apply",
  ),
  notPromotable: {
    "3.1": warning("{node:hex} is unpromotable and can not campaign; ignoring MsgHup"),
    "3.5": warning("{node:hex} is unpromotable and can not campaign"),
  },
  transferToLearner: debug("{node:hex} is learner. Ignored transferring leadership"),
  timeoutNowToLearner: line(
    "{node:hex} received MsgTimeoutNow from {from:hex} but is not promotable",
  ),
  noProgress: debug("{node:hex} no progress available for {peer:hex}"),
  droppedProposalInTransfer: debug(
    "{node:hex} [term {term:dec}] transfer leadership to {to:hex} is in progress; ",
    "dropping proposal",
  ),
  transferAlreadyPending: line(
    "{node:hex} [term {term:dec}] transfer leadership to {to:hex} is in progress, ",
    "ignores request to same node {to:hex}",
  ),
  transferAborted: line(
    "{node:hex} [term {term:dec}] abort previous transferring leadership to {to:hex}",
  ),
  transferToSelf: debug("{node:hex} is already leader. Ignored transferring leadership to self"),
  transferStarted: line("{node:hex} [term {term:dec}] starts to transfer leadership to {to:hex}"),
  sentTimeoutNowAtOnce: line(
    "{node:hex} sends MsgTimeoutNow to {to:hex} immediately as {to:hex} already has up-to-date log",
  ),
  sentTimeoutNow: line("{node:hex} sent MsgTimeoutNow to {to:hex} after received MsgAppResp"),
  electedLeader: line("raft.node: {node:hex} elected leader {lead:hex} at term {term:dec}"),
  changedLeader: line(
    "raft.node: {node:hex} changed leader from {from:hex} to {lead:hex} at term {term:dec}",
  ),
  lostLeader: line("raft.node: {node:hex} lost leader {lead:hex} at term {term:dec}"),
} as const satisfies Lines;

/** Lines about things that the model lacks, or in a wording that it never prints: they are only parsed. */
const onlyRead = {
  notForwarding: line(
    "{node:hex} not forwarding to leader {lead:hex} at term {term:dec}; dropping proposal",
  ),
  alreadyLeader: line("{node:hex} ignoring MsgHup because already leader"),
  learnerCannotVote: line(
    `${voter} ignored {type:voteAsked} from ${request} at term {term:dec}: learner can not vote`,
  ),
  ignoredAppends: line(
    "{node:hex} [term: {term:dec}] ignored entry appends from a {type:message} message with lower term ",
    "[term: {messageTerm:dec}]",
  ),
  otherConfiguration: line(
    "{node:hex} switched to configuration voters=({voters:decIds}){more:rest}",
  ),
  ignoredConfiguration: line("{node:hex} ignoring conf change {more:rest}"),
  leavingJoint: line("initiating automatic transition out of joint configuration {more:rest}"),
  configurationPending: line(
    "propose conf {more:rest} ignored since pending unapplied configuration",
  ),
  forgotLeader: line("{node:hex} forgetting leader {lead:hex} at term {term:dec}"),
  olderSnapshot: {
    "3.1": line(`${longLog} ignored snapshot ${snapshot}`),
    "3.4": line(`{node:hex} [commit: {commit:dec}] starts to restore snapshot ${snapshot}`),
    "3.5": line(`{node:hex} [commit: {commit:dec}] fast-forwarded commit to snapshot ${snapshot}`),
  },
  truncatedUnstable: {
    "3.1": line("truncate the unstable entries to index {index:dec}"),
    "3.4": line("truncate the unstable entries before index {index:dec}"),
  },
  commitOutOfRange: line(
    "tocommit({commit:dec}) is out of range [lastIndex({lastIndex:dec})]. ",
    "Was the raft log corrupted, truncated, or lost?",
  ),
  tickMissed: {
    "3.1": line("A tick missed to fire. Node blocks too long!"),
    "3.4": line("{node:hex} (leader {leads:rest}) A tick missed to fire. Node blocks too long!"),
    "3.5": line("{node:hex} A tick missed to fire. Node blocks too long!"),
  },
} as const;

type Templates = typeof raftLineTemplates & typeof onlyRead;
type TemplateOf<Kind extends keyof Templates> =
  Templates[Kind] extends LineTemplate<infer Text>
    ? LineTemplate<Text>
    : Templates[Kind] extends { readonly [Version in LogWordingVersion]?: infer Each }
      ? Each
      : never;
type NoFields = Readonly<Record<never, never>>;
type ReadOf<One> =
  One extends LineTemplate<infer Text>
    ? unknown extends ParsedTemplateFields<Text>
      ? NoFields
      : ParsedTemplateFields<Text>
    : never;

/** A parsed line. Members are identified by hexadecimal id. */
export type ParsedRaftLine = {
  readonly [Kind in keyof Templates]: {
    readonly kind: Kind;
    /** The versions that print this line. The list is empty for versions before 3.1. */
    readonly wordings: readonly LogWordingVersion[];
    readonly level: LogLevel;
    readonly source: LogLine["source"];
    readonly fields: ReadOf<TemplateOf<Kind>>;
  };
}[keyof Templates];

/** A template, the kind of line that it prints, and the versions that have it. */
interface Known {
  readonly kind: keyof Templates;
  readonly wordings: readonly LogWordingVersion[];
  readonly source: LogLine["source"];
  readonly template: LineTemplate<string>;
}

const wordings: readonly LogWordingVersion[] = ["3.1", "3.4", "3.5"];

const knownIn = (table: object): readonly Known[] =>
  Object.entries(table).flatMap(([name, worded]) => {
    const kind = name as keyof Templates;
    const one = (of: LineTemplate<string>, by: readonly LogWordingVersion[]): Known => ({
      kind,
      wordings: by,
      source: of.text.startsWith("raft.node: ") ? "node" : "raft",
      template: of,
    });
    if ("text" in worded) return [one(worded as LineTemplate<string>, wordings)];
    const versions = worded as { readonly [Version in LogWordingVersion]?: LineTemplate<string> };
    return wordings.flatMap((version, at) => {
      const of = versions[version];
      if (of === undefined) return [];
      const next = wordings.findIndex(
        (later, place) => place > at && versions[later] !== undefined,
      );
      return [one(of, wordings.slice(at, next < 0 ? undefined : next))];
    });
  });

const printed = knownIn(raftLineTemplates);
const parsedOnly = knownIn(onlyRead);

/** Formats an event as a version would log it. Returns null if that version logs nothing. */
export function formatRaftEvent(
  event: RaftEvent,
  wording: LogWordingVersion,
  idOf: NodeIdFormatter,
): LogLine | null {
  const found = printed.find(
    ({ kind, wordings: by }) => kind === event.kind && by.includes(wording),
  );
  if (found === undefined) return null;
  const { template: words, source } = found;
  return { level: words.level, text: words.print(event, idOf), source };
}

/** Returns every template that matches a line; at most one of them is also printed. */
export function matchLineTemplates(
  text: string,
  among: readonly Known[] = printed,
): readonly ParsedRaftLine[] {
  return among.flatMap(({ kind, wordings: by, source, template: words }) => {
    const fields = words.read(text);
    if (fields === null) return [];
    return [{ kind, wordings: by, level: words.level, source, fields } as ParsedRaftLine];
  });
}

/**
 * Parses a Raft message of etcd 2.0 to 3.6, without the logger's prefix. Returns null for other
 * text.
 */
export function parseRaftLine(text: string): ParsedRaftLine | null {
  if (!mayBeRaft.test(text)) return null;
  const found = matchLineTemplates(text)[0] ?? matchLineTemplates(text, parsedOnly)[0];
  if (found !== undefined) return found;
  const older = olderWords.find(([words]) => words.test(text));
  const [parsed] = older === undefined ? [] : matchLineTemplates(text.replace(...older));
  return parsed === undefined ? null : { ...parsed, wordings: [] };
}

/** A fast prefilter without false negatives. */
const mayBeRaft = new RegExp(
  String.raw`^(?:[0-9a-f]{1,16} |raft\.node: |newRaft |found c|replace t|truncate t|tocommit|` +
    "initiating a|propose c|A tick |log \\[c)",
);

/**
 * Before 3.1 there was one kind of vote, so lines did not name it. Translated into the wording of 3.1, each
 * one is in the table. An early 2.x has "q:" for "quorum:".
 */
const olderWords: readonly (readonly [RegExp, string])[] = [
  [/^([0-9a-f]+ \[[^\]]*\]) sent vote request to /, "$1 sent MsgVote request to "],
  [/^([0-9a-f]+) received vote from /, "$1 received MsgVoteResp from "],
  [/^([0-9a-f]+) received vote rejection from /, "$1 received MsgVoteResp rejection from "],
  [
    /^([0-9a-f]+) \[(?:quorum|q):(\d+)\] has received (\d+) votes and /,
    "$1 [quorum:$2] has received $3 MsgVoteResp votes and ",
  ],
  [/^([0-9a-f]+ \[[^\]]*\]) voted for /, "$1 cast MsgVote for "],
  [/^([0-9a-f]+ \[[^\]]*\]) (rejected|ignored) vote from /, "$1 $2 MsgVote from "],
];

/** Tests whether a candidate's log is less up to date than the voter's (Raft §5.4.1). */
export const isCandidateLogStale = (
  line: Readonly<Record<"logTerm" | "index" | "messageLogTerm" | "messageIndex", number>>,
): boolean =>
  line.messageLogTerm < line.logTerm ||
  (line.messageLogTerm === line.logTerm && line.messageIndex < line.index);

/** Returns the id of the member that logged a line, or null if the line omits it. */
export const authorIdOf = ({ fields }: ParsedRaftLine): string | null =>
  "node" in fields ? fields.node : null;
