/** The lines of a history that `validate` follows, member by member, and what they say of the members. */

import type { ConfChange, Membership, NodeState } from "../../model/raft/node.ts";
import type { Index, NodeId } from "../../model/raft/ids.ts";
import type {
  MemberWithoutLog,
  History,
  MemberHistory,
  RaftLine,
} from "../../traces/logs/history/history.ts";

export interface ExpectedLine {
  readonly line: RaftLine;
  readonly kind: string;
  /** As in the log: members are hexadecimal ids. */
  readonly fields: Readonly<Record<string, unknown>>;
  /** The member's process begins with this line. */
  readonly beginsProcess: boolean;
}

export interface ObservedMember {
  /** From 1, by ascending id, as etcd orders members. */
  readonly node: NodeId;
  readonly name: string;
  /** Hexadecimal; empty: no line names this member. */
  readonly id: string;
  /** null: there is no log of this member, so it may have done anything. */
  readonly lines: readonly ExpectedLine[] | null;
  /** How many lines of raft were left out; see `followed`. */
  readonly ignored: number;
}

/**
 * Lines about terms, votes, leaders, restarts, members and snapshots. The others are about entries or
 * leader transfers, or are printed only for debugging.
 */
export const validatedLineKinds: ReadonlySet<string> = new Set([
  "becameFollower",
  "becamePreCandidate",
  "becameCandidate",
  "becameLeader",
  "newRaft",
  "startingElection",
  "sentVoteRequest",
  "receivedVote",
  "receivedVoteRejection",
  "tally",
  "higherTerm",
  "lowerTerm",
  "leaseNotExpired",
  "castVote",
  "rejectedVote",
  "quorumNotActive",
  "startedElectionForTransfer",
  "electedLeader",
  "changedLeader",
  "lostLeader",
  "switchedConfiguration",
  "restoringSnapshot",
  "restoredSnapshot",
  "tookSnapshot",
  "changeNotApplied",
]);

/** Every member that has lines, that lines name, or that the cluster must have. */
export function listObservedMembers(
  history: Pick<History, "members" | "absent"> & Partial<Pick<History, "clusterSize">>,
): readonly ObservedMember[] {
  // A member whose lines name no id has no line of raft.
  const named = [...history.members, ...history.absent].filter(({ id }) =>
    /^[0-9a-f]{1,16}$/.test(id),
  );
  const configured = history.members.flatMap(({ raft }) => raft.flatMap(configuredIn));
  const others = [...new Set(configured)].filter((id) => named.every((member) => member.id !== id));
  const known: readonly (Pick<MemberHistory, "name" | "id" | "raft"> | MemberWithoutLog)[] = [
    ...named,
    ...others.map((id) => ({ id, name: null })),
  ];
  const byId = known.toSorted((a, b) => (a.id.padStart(16, "0") < b.id.padStart(16, "0") ? -1 : 1));
  const size = history.clusterSize ?? (history.members.some(isAlone) ? 1 : 3);
  const silent = Math.max(0, size - known.length);
  const unnamed = Array.from({ length: silent }, () => ({ name: "a silent member", id: "" }));
  return [...byId, ...unnamed].map((member, slot) => {
    const raft = "raft" in member ? (member as MemberHistory).raft : null;
    const lines = raft?.filter(({ parsed }) => validatedLineKinds.has(parsed.kind)) ?? null;
    return {
      node: (slot + 1) as NodeId,
      name: member.name ?? member.id,
      id: member.id,
      lines: lines?.map(awaited) ?? null,
      ignored: (raft?.length ?? 0) - (lines?.length ?? 0),
    };
  });
}

const configuredIn = ({ parsed }: RaftLine): readonly string[] =>
  parsed.kind === "switchedConfiguration"
    ? [...parsed.fields.voters, ...parsed.fields.learners]
    : [];

/** The only member of a cluster wins by its own vote; otherwise there are at least three. */
const isAlone = ({ raft }: MemberHistory): boolean =>
  raft.some(
    ({ parsed }, i) =>
      parsed.kind === "receivedVote" &&
      parsed.fields.from === parsed.fields.node &&
      ["becameLeader", "becameCandidate"].includes(raft[i + 1]?.parsed.kind ?? ""),
  );

const awaited = (line: RaftLine, at: number, all: readonly RaftLine[]): ExpectedLine => ({
  line,
  kind: line.parsed.kind,
  fields: line.parsed.fields as Readonly<Record<string, unknown>>,
  beginsProcess: all[at - 1]?.process !== line.process,
});

/** A number in a field; 0 if the line has no such field. */
export const getNumberField = ({ fields }: Pick<ExpectedLine, "fields">, name: string): number => {
  const value = fields[name];
  return typeof value === "number" ? value : 0;
};

export const getStringField = ({ fields }: Pick<ExpectedLine, "fields">, name: string): string => {
  const value = fields[name];
  return typeof value === "string" ? value : "";
};

/*
 * Who is a member, as far as a log shows it: by its configurations, or by whom a campaign asks. A change is
 * a step of its own, as the server applies entries apart from raft's steps (node.go `ApplyConfChange`).
 */

/** The members in a line about a configuration. */
export function parseMembership(
  { fields }: ExpectedLine,
  nodeOf: (id: string) => NodeId,
): Membership {
  const nodesIn = (name: string): readonly NodeId[] =>
    ((fields[name] ?? []) as readonly string[]).map(nodeOf).toSorted((a, b) => a - b);
  return { voters: nodesIn("voters"), learners: nodesIn("learners") };
}

/**
 * Who votes at the start of a log that does not say so: those whom this member asks before its first
 * configuration, or a configuration of any log; undefined: all members.
 */
export function inferInitialVoters(
  { node, lines }: ObservedMember,
  members: readonly ObservedMember[],
  nodeOf: (id: string) => NodeId,
): readonly (Membership | undefined)[] {
  const own = lines ?? [];
  const first = own.findIndex(isConfiguration);
  const before = own.slice(0, first === -1 ? undefined : first);
  if (before.length === 0) return [undefined];
  const requests = before.filter(({ kind }) => kind === "sentVoteRequest");
  const asked = new Set([node, ...requests.map((line) => nodeOf(getStringField(line, "to")))]);
  // At a start, members are added one after another.
  const settled = members.flatMap(({ lines: all }) =>
    (all ?? []).filter((line, i) => isConfiguration(line) && !isConfiguration(all?.[i + 1])),
  );
  if (settled.length === 0) return [undefined];
  const possible = [
    ...(asked.size === 1 ? [] : [{ voters: [...asked].toSorted((a, b) => a - b), learners: [] }]),
    ...settled.map((line) => parseMembership(line, nodeOf)),
  ].filter(
    ({ voters }) => voters.length < members.length && [...asked].every((id) => voters.includes(id)),
  );
  const distinct = new Map(possible.map((membership) => [membership.voters.join(), membership]));
  return [undefined, ...distinct.values()];
}

/** The members that a campaign asks if it begins here, with the candidate; null: none begins. */
export function inferVotersFromCampaign(
  lines: readonly ExpectedLine[],
  at: number,
  self: NodeId,
  nodeOf: (id: string) => NodeId,
): readonly NodeId[] | null {
  if (!campaigning.has(lines[at]?.kind ?? "")) return null;
  const asked = new Set([self]);
  for (const line of lines.slice(at + 1)) {
    const isOwnVote = line.kind === "receivedVote" && nodeOf(getStringField(line, "from")) === self;
    if (line.kind === "sentVoteRequest") asked.add(nodeOf(getStringField(line, "to")));
    else if (asked.size > 1 || !(isOwnVote || campaigning.has(line.kind))) break;
  }
  return [...asked].toSorted((a, b) => a - b);
}

const campaigning = new Set(["startingElection", "becamePreCandidate", "becameCandidate"]);

const isConfiguration = (line: ExpectedLine | undefined): boolean =>
  line?.kind === "switchedConfiguration";

/** A member with this membership and nothing left to apply. */
export function withMembership(node: NodeState, membership: Membership | undefined): NodeState {
  if (membership === undefined) return node;
  const { base, runs } = node.log;
  const plain = runs.map(({ term, last }) => ({ term, last }));
  return { ...node, applied: node.commit, log: { base: { ...base, membership }, runs: plain } };
}

/**
 * A member that has committed a change to this membership but not applied it. `isKnown` is false if one
 * change does not lead there: earlier ones are then not in the log.
 */
export function withPendingConfChange(
  node: NodeState,
  to: Membership,
): { node: NodeState; isKnown: boolean } {
  const from = node.log.base.membership;
  const direct = from === undefined ? null : changeBetween(from, to);
  const change = direct ?? { kind: "addVoter", member: to.voters[0] ?? node.id };
  const { term, last } = node.log.runs.at(-1) ?? node.log.base;
  const at = Math.max(last, 1);
  const [applied, commit] = [(at - 1) as Index, at as Index];
  const membership = direct === null || from === undefined ? to : from;
  const log = { base: { term, last: applied, membership }, runs: [{ term, last: commit, change }] };
  return {
    node: { ...node, applied, commit, log },
    isKnown: from === undefined || direct !== null,
  };
}

/** One member at a time; null if that is not enough. To change nothing, it adds a voter again. */
function changeBetween(from: Membership, to: Membership): ConfChange | null {
  const placeIn = ({ voters, learners }: Membership, id: NodeId): ConfChange["kind"] =>
    voters.includes(id) ? "addVoter" : learners.includes(id) ? "addLearner" : "remove";
  const all = [...from.voters, ...from.learners, ...to.voters, ...to.learners];
  const changed = [...new Set(all)].filter((id) => placeIn(from, id) !== placeIn(to, id));
  const [member = to.voters[0]] = changed;
  if (changed.length > 1 || member === undefined) return null;
  return { kind: placeIn(to, member), member };
}
