/**
 * Defines a template for each log line of etcd's Raft library. The same template is used to print the
 * line and to parse it (see line-template.ts). For example, the event `becameLeader` is logged as:
 *
 *     4bc7141c11bf71da became leader at term 152
 *
 * Where a release changed the wording, there is one template for each version.
 */

import type { RaftEvent, RaftEventKind } from "#model/raft/events.ts";
import {
  compileLogLineTemplate,
  wordingVersions,
  type NodeIdFormatter,
  type LogLevel,
  type ParsedTemplateFields,
  type LogLineTemplate,
  type LogWordingVersion,
  type Printer,
} from "./line-template.ts";

interface FormattedRaftLine {
  readonly level: LogLevel;
  readonly text: string;
  /** The origin of the line: "node" if it begins with "raft.node:", and "raft" otherwise. */
  readonly source: "raft" | "node";
}

/**
 * `info`, `debug` and `warning` concatenate their arguments and compile the result into a template
 * with that log level.
 */
const info = <const Parts extends Texts>(...parts: Parts) =>
  compileLogLineTemplate("I", concatenate(parts));
const debug = <const Parts extends Texts>(...parts: Parts) =>
  compileLogLineTemplate("D", concatenate(parts));
const warning = <const Parts extends Texts>(...parts: Parts) =>
  compileLogLineTemplate("W", concatenate(parts));

type Texts = readonly string[];
type Concatenated<Parts extends Texts> = Parts extends readonly [
  infer First extends string,
  ...infer Rest extends Texts,
]
  ? `${First}${Concatenated<Rest>}`
  : "";
const concatenate = <Parts extends Texts>(parts: Parts) => parts.join("") as Concatenated<Parts>;

/** One template for all versions, or one for each version that changed the wording. */
type Versioned<Line> = Line | { readonly [Version in LogWordingVersion]?: Line };

/**
 * A table with a template for every kind of event. A template may use only the fields of its event.
 */
type TemplatesByEventKind = {
  readonly [Kind in RaftEventKind]: Versioned<{
    readonly print: Printer<Extract<RaftEvent, { readonly kind: Kind }>>;
  }>;
};

const nonVoters = "{learners:orLearners}{demoted:orDemoted}{autoLeave:orAutoLeave}";
const jointConfiguration = `voters=({voters:decIds})&&({outgoing:decIds})${nonVoters}` as const;
const jointTransition =
  `automatic transition out of joint configuration ${jointConfiguration}` as const;
const refusal =
  `{node:hex} ignoring conf change {change:change} at config voters=({voters:decIds}){outgoing:orOutgoing}${nonVoters}: ` as const;
const position = "{node:hex} [logterm: {logTerm:dec}, index: {index:dec}]";
const voter = "{node:hex} [logterm: {logTerm:dec}, index: {index:dec}, vote: {vote:hex}]";
const request = "{from:hex} [logterm: {messageLogTerm:dec}, index: {messageIndex:dec}]";

const snapshot = "[index: {index:dec}, term: {term:dec}]";
const followerLog =
  "{node:hex} [commit: {commit:dec}, lastindex: {lastIndex:dec}, lastterm: {lastTerm:dec}]";
const leaderLog = "{node:hex} [firstindex: {firstIndex:dec}, commit: {commit:dec}]";
const resumes = "resumed sending replication messages to {peer:hex}";
/** The following fragments format a peer's `Progress`, in the wording of 3.1 and of 3.4. */
const flags31 = "waiting = {waiting:bool}, pendingSnapshot = {pendingSnapshot:dec}";
const progress31 =
  `next = {next:dec}, match = {match:dec}, state = {state:progress31}, ${flags31}` as const;
const flags34 =
  "{isLearner:orLearner}{waiting:orPaused}{pendingSnapshot:orPending}{recentActive:orInactive}";
const window34 = "{inflights:orInflight}{windowFull:orFull}";
const progress34 =
  `{state:progress34} match={match:dec} next={next:dec}${flags34}${window34}` as const;

/** Returns the templates of a debug line that ends with a peer's `Progress`. */
const withProgress = <const Text extends string>(text: Text) => ({
  "3.1": debug(text, ` [${progress31}]`),
  "3.4": debug(text, ` [${progress34}]`),
});

/**
 * The template of the log line for each Raft event. Lines that begin with "raft.node" come from
 * node.go, and the others from raft.go, log.go and log_unstable.go.
 */
export const raftLineTemplates = {
  becameFollower: info("{node:hex} became follower at term {term:dec}"),
  becameCandidate: info("{node:hex} became candidate at term {term:dec}"),
  becamePreCandidate: info("{node:hex} became pre-candidate at term {term:dec}"),
  becameLeader: info("{node:hex} became leader at term {term:dec}"),
  newRaft: info(
    "newRaft {node:hex} [peers: [{peers:hexList}], term: {term:dec}, commit: {commit:dec}, ",
    "applied: {applied:dec}, lastindex: {lastIndex:dec}, lastterm: {lastTerm:dec}]",
  ),
  switchedConfiguration: {
    "3.4": info(
      "{node:hex} switched to configuration voters=({voters:decIds}){learners:orLearners}",
    ),
  },
  switchedToJoint: { "3.4": info(`{node:hex} switched to configuration ${jointConfiguration}`) },
  leavingJoint: { "3.4": info(`initiating ${jointTransition}`) },
  notLeavingJoint: { "3.6": debug(`not initiating ${jointTransition}: raft proposal dropped`) },
  startingElection: info("{node:hex} is starting a new election at term {term:dec}"),
  sentVoteRequest: info(
    `${position} sent {type:voteRequest} request to {to:hex} at term {term:dec}`,
  ),
  receivedVote: info("{node:hex} received {type:voteResponse} from {from:hex} at term {term:dec}"),
  receivedVoteRejection: info(
    "{node:hex} received {type:voteResponse} rejection from {from:hex} at term {term:dec}",
  ),
  tally: {
    "3.1": info(
      "{node:hex} [quorum:{quorum:dec}] has received {granted:dec} {type:voteResponse} votes ",
      "and {rejected:dec} vote rejections",
    ),
    "3.4": info(
      "{node:hex} has received {granted:dec} {type:voteResponse} votes ",
      "and {rejected:dec} vote rejections",
    ),
  },
  higherTerm: info(
    "{node:hex} [term: {term:dec}] received a {type:message} message with higher term ",
    "from {from:hex} [term: {messageTerm:dec}]",
  ),
  lowerTerm: info(
    "{node:hex} [term: {term:dec}] ignored a {type:message} message with lower term ",
    "from {from:hex} [term: {messageTerm:dec}]",
  ),
  leaseNotExpired: info(
    `${voter} ignored {type:voteRequest} from ${request} at term {term:dec}: `,
    "lease is not expired (remaining ticks: {remaining:dec})",
  ),
  castVote: info(`${voter} cast {type:voteRequest} for ${request} at term {term:dec}`),
  rejectedVote: info(`${voter} rejected {type:voteRequest} from ${request} at term {term:dec}`),
  quorumNotActive: warning("{node:hex} stepped down to follower since quorum is not active"),
  droppedProposal: info("{node:hex} no leader at term {term:dec}; dropping proposal"),
  droppedTransfer: info("{node:hex} no leader at term {term:dec}; dropping leader transfer msg"),
  droppedReadIndex: info("{node:hex} no leader at term {term:dec}; dropping index reading msg"),
  startedElectionForTransfer: info(
    "{node:hex} [term {term:dec}] received MsgTimeoutNow from {from:hex} ",
    "and starts an election to get leadership.",
  ),
  ignoredTimeoutNow: debug(
    "{node:hex} [term {term:dec} state {role:role}] ignored MsgTimeoutNow from {from:hex}",
  ),
  foundConflict: info(
    "found conflict at index {index:dec} ",
    "[existing term: {existingTerm:dec}, conflicting term: {conflictingTerm:dec}]",
  ),
  replacedUnstable: info("replace the unstable entries from index {index:dec}"),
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
  decreasedProgress: withProgress("{node:hex} decreased progress of {peer:hex} to"),
  sentSnapshot: withProgress(`${leaderLog} sent snapshot${snapshot} to {peer:hex}`),
  heldBackSnapshot: debug("ignore sending snapshot to {to:hex} since it is not recently active"),
  pausedForSnapshot: withProgress("{node:hex} paused sending replication messages to {peer:hex}"),
  recoveredFromSnapshot: {
    "3.1": debug(`{node:hex} snapshot aborted, ${resumes} [${progress31}]`),
    "3.4": debug(`{node:hex} recovered from needing snapshot, ${resumes} [${progress34}]`),
  },
  snapshotSucceeded: withProgress(`{node:hex} snapshot succeeded, ${resumes}`),
  snapshotFailed: withProgress(`{node:hex} snapshot failed, ${resumes}`),
  restoringSnapshot: {
    "3.1": info(`${followerLog} starts to restore snapshot ${snapshot}`),
    "3.4": info(
      "log [committed={commit:dec}, applied={applied:applied}, {offset:offset}] ",
      `starts to restore snapshot ${snapshot}`,
    ),
  },
  restoredSnapshot: info(`${followerLog} restored snapshot ${snapshot}`),
  fastForwarded: info(`${followerLog} fast-forwarded commit to snapshot ${snapshot}`),
  tookSnapshot: info(`{node:hex} [commit: {commit:dec}] restored snapshot ${snapshot}`),
  ignoredSnapshot: info(`{node:hex} [commit: {commit:dec}] ignored snapshot ${snapshot}`),
  refusedChange: info(
    refusal,
    "possible unapplied conf change at index {index:dec} (applied to {applied:dec})",
  ),
  refusedInJoint: { "3.4": info(refusal, "must transition out of joint config first") },
  refusedLeave: { "3.4": info(refusal, "not in joint state; refusing empty conf change") },
  changeNotApplied: warning(
    "{node:hex} cannot campaign at term {term:dec} since there are still{count:orCount} ",
    "pending configuration changes to apply",
  ),
  notPromotable: {
    "3.1": warning("{node:hex} is unpromotable and can not campaign; ignoring MsgHup"),
    "3.5": warning("{node:hex} is unpromotable and can not campaign"),
  },
  transferToLearner: debug("{node:hex} is learner. Ignored transferring leadership"),
  timeoutNowToLearner: info(
    "{node:hex} received MsgTimeoutNow from {from:hex} but is not promotable",
  ),
  noProgress: debug("{node:hex} no progress available for {peer:hex}"),
  droppedProposalInTransfer: debug(
    "{node:hex} [term {term:dec}] transfer leadership to {to:hex} is in progress; ",
    "dropping proposal",
  ),
  transferAlreadyPending: info(
    "{node:hex} [term {term:dec}] transfer leadership to {to:hex} is in progress, ",
    "ignores request to same node {to:hex}",
  ),
  transferAborted: info(
    "{node:hex} [term {term:dec}] abort previous transferring leadership to {to:hex}",
  ),
  transferToSelf: debug("{node:hex} is already leader. Ignored transferring leadership to self"),
  transferStarted: info("{node:hex} [term {term:dec}] starts to transfer leadership to {to:hex}"),
  sentTimeoutNowAtOnce: info(
    "{node:hex} sends MsgTimeoutNow to {to:hex} immediately as {to:hex} already has up-to-date log",
  ),
  sentTimeoutNow: info("{node:hex} sent MsgTimeoutNow to {to:hex} after received MsgAppResp"),
  electedLeader: info("raft.node: {node:hex} elected leader {lead:hex} at term {term:dec}"),
  changedLeader: info(
    "raft.node: {node:hex} changed leader from {from:hex} to {lead:hex} at term {term:dec}",
  ),
  lostLeader: info("raft.node: {node:hex} lost leader {lead:hex} at term {term:dec}"),
} as const satisfies TemplatesByEventKind;

/**
 * Templates that are used for parsing but never for printing, because the model either lacks the
 * corresponding feature or prints the line with different wording.
 */
const parseOnlyTemplates = {
  notForwarding: info(
    "{node:hex} not forwarding to leader {lead:hex} at term {term:dec}; dropping proposal",
  ),
  alreadyLeader: info("{node:hex} ignoring MsgHup because already leader"),
  learnerCannotVote: info(
    `${voter} ignored {type:voteRequest} from ${request} at term {term:dec}: learner can not vote`,
  ),
  ignoredAppends: info(
    "{node:hex} [term: {term:dec}] ignored entry appends from a {type:message} message with lower term ",
    "[term: {messageTerm:dec}]",
  ),
  otherConfiguration: info(
    "{node:hex} switched to configuration voters=({voters:decIds}){more:rest}",
  ),
  ignoredConfiguration: info("{node:hex} ignoring conf change {more:rest}"),
  configurationPending: info(
    "propose conf {more:rest} ignored since pending unapplied configuration",
  ),
  forgotLeader: info("{node:hex} forgetting leader {lead:hex} at term {term:dec}"),
  olderSnapshot: {
    "3.1": info(`${followerLog} ignored snapshot ${snapshot}`),
    "3.4": info(`{node:hex} [commit: {commit:dec}] starts to restore snapshot ${snapshot}`),
    "3.5": info(`{node:hex} [commit: {commit:dec}] fast-forwarded commit to snapshot ${snapshot}`),
  },
  truncatedUnstable: {
    "3.1": info("truncate the unstable entries to index {index:dec}"),
    "3.4": info("truncate the unstable entries before index {index:dec}"),
  },
  commitOutOfRange: info(
    "tocommit({commit:dec}) is out of range [lastIndex({lastIndex:dec})]. ",
    "Was the raft log corrupted, truncated, or lost?",
  ),
  tickMissed: {
    "3.1": info("A tick missed to fire. Node blocks too long!"),
    "3.4": info("{node:hex} (leader {leads:rest}) A tick missed to fire. Node blocks too long!"),
    "3.5": info("{node:hex} A tick missed to fire. Node blocks too long!"),
  },
} as const;

type Templates = typeof raftLineTemplates & typeof parseOnlyTemplates;
type TemplateOf<Kind extends keyof Templates> =
  Templates[Kind] extends LogLineTemplate<infer Text>
    ? LogLineTemplate<Text>
    : Templates[Kind] extends { readonly [Version in LogWordingVersion]?: infer Template }
      ? Template
      : never;
type NoFields = Readonly<Record<never, never>>;
type ParsedFieldsOf<Template> =
  Template extends LogLineTemplate<infer Text>
    ? unknown extends ParsedTemplateFields<Text>
      ? NoFields
      : ParsedTemplateFields<Text>
    : never;

/** A parsed line. Members are identified by hexadecimal ID. */
export type ParsedRaftLine = {
  readonly [Kind in keyof Templates]: {
    readonly kind: Kind;
    /** The versions that print this line. */
    readonly wordings: readonly LogWordingVersion[];
    readonly source: FormattedRaftLine["source"];
    readonly fields: ParsedFieldsOf<TemplateOf<Kind>>;
  };
}[keyof Templates];

/** A template, the kind of line that it prints, and the versions that use it. */
interface TemplateEntry {
  readonly kind: keyof Templates;
  readonly wordings: readonly LogWordingVersion[];
  readonly source: FormattedRaftLine["source"];
  readonly template: LogLineTemplate<string>;
}

const listTemplateEntries = (table: object): readonly TemplateEntry[] =>
  Object.entries(table).flatMap(([name, line]: [string, Versioned<LogLineTemplate<string>>]) => {
    const versions = "text" in line ? { "3.1": line } : line;
    return wordingVersions.flatMap((version, i) => {
      const template = versions[version];
      if (template === undefined) return [];
      const next = wordingVersions.findIndex((later, j) => j > i && versions[later] !== undefined);
      const wordings = wordingVersions.slice(i, next < 0 ? undefined : next);
      const source = template.text.startsWith("raft.node: ") ? "node" : "raft";
      return [{ kind: name as keyof Templates, wordings, source, template }];
    });
  });

const printedEntries = listTemplateEntries(raftLineTemplates);
const allEntries = [...printedEntries, ...listTemplateEntries(parseOnlyTemplates)];

/**
 * Formats an event as the given etcd version would log it. Returns null if that version logs
 * nothing.
 */
export function formatRaftEventAsLogLine(
  event: RaftEvent,
  wording: LogWordingVersion,
  formatId: NodeIdFormatter,
): FormattedRaftLine | null {
  const entry = printedEntries.find(
    ({ kind, wordings }) => kind === event.kind && wordings.includes(wording),
  );
  if (entry === undefined) return null;
  const { template, source } = entry;
  return { level: template.level, text: template.print(event, formatId, wording), source };
}

/**
 * Parses a Raft log line of etcd 3.1 to 3.7, from which the logger's prefix has been removed.
 * Returns null for other text.
 */
export function parseRaftLine(text: string): ParsedRaftLine | null {
  if (!raftLinePrefilter.test(text)) return null;
  for (const { kind, wordings, source, template } of allEntries) {
    const fields = template.parse(text);
    if (fields !== null) return { kind, wordings, source, fields } as ParsedRaftLine;
  }
  return null;
}

/**
 * Quickly rejects most text that the Raft library did not log. It accepts every line that matches a
 * template.
 */
const raftLinePrefilter = new RegExp(
  String.raw`^(?:[0-9a-f]{1,16} |raft\.node: |newRaft |found c|replace t|truncate t|tocommit|` +
    "(?:not )?initiating a|ignore s|propose c|A tick |log \\[c)",
);

/** Tests whether a candidate's Raft log is less up to date than the voter's (Raft §5.4.1). */
export const isCandidateLogStale = (
  vote: Readonly<Record<"logTerm" | "index" | "messageLogTerm" | "messageIndex", number>>,
): boolean =>
  vote.messageLogTerm < vote.logTerm ||
  (vote.messageLogTerm === vote.logTerm && vote.messageIndex < vote.index);

/** Returns the ID of the member that logged a line, or null if the line omits it. */
export const loggingMemberIdOf = ({ fields }: ParsedRaftLine): string | null =>
  "node" in fields ? fields.node : null;
