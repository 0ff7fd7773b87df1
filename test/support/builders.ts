/**
 * Builds model values for unit tests. By default, the cluster has three members, and member 1
 * follows member 2 in term 5 under the rules of etcd 3.4, with an election timeout of 5 ticks. The
 * log of member 1 holds entries 1 to 3 from term 4, which are committed, and entries 4 to 6 from
 * term 5.
 */

import { omit, pick } from "es-toolkit";

import {
  defaultSearchConfig,
  overrideSearchConfig,
  type SearchConfigOverrides,
} from "#model/cluster/config.ts";
import { createMember, type Member } from "#model/cluster/member.ts";
import { builtInScenarios } from "#model/cluster/scenarios/catalog.ts";
import {
  hasPowerLosses,
  type InitialMemberSpec,
  type Scenario,
} from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { etcd3_4RaftRules } from "#model/cluster/variants/variants.ts";
import type { Message, MessageType } from "#model/raft/message.ts";
import type { RaftLog, NodeState, PeerProgress } from "#model/raft/node.ts";
import type { RaftRules, VersionRules } from "#model/raft/rules.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";

/** A copy of type `T` that replaces branded terms, indexes and member IDs with plain numbers. */
export type Unbranded<T> = T extends number ? number : { [Key in keyof T]: Unbranded<T[Key]> };
/** The fields in which a built value differs from the default. */
export type FixtureOverrides<T> = Partial<Unbranded<T>>;

/** The built-in scenarios that suit every variant and property. */
export const generalScenarioNames = builtInScenarios
  .filter((scenario) => !hasPowerLosses(scenario))
  .map(({ start }) => start);

export const buildRules = (fields: FixtureOverrides<RaftRules> = {}) =>
  ({
    ...etcd3_4RaftRules,
    members: [1, 2, 3],
    electionTick: 5,
    heartbeatTick: 1,
    maxInflight: 2,
    oneEntryPerAppend: false,
    ...fields,
  }) as RaftRules;

export const buildSearchConfig = (overrides: SearchConfigOverrides = {}) =>
  overrideSearchConfig(defaultSearchConfig, overrides);

export type ScenarioFixtureOverrides = FixtureOverrides<Omit<Scenario, "budgets">> & {
  budgets?: FixtureOverrides<Scenario["budgets"]>;
};

/**
 * Builds a scenario by overriding fields of the built-in `rejoin` scenario, which injects no
 * faults.
 */
export function buildScenario(fields: ScenarioFixtureOverrides = {}): Scenario {
  const rejoin = builtInScenarios.find(({ name }) => name === "rejoin")!;
  return { ...rejoin, ...fields, budgets: { ...rejoin.budgets, ...fields.budgets } } as Scenario;
}

/** Builds a setup from the fields in which it differs from etcd 3.4 in the rejoin scenario. */
export const buildFixtureSetup = (
  config: SearchConfigOverrides = {},
  scenario: ScenarioFixtureOverrides = {},
  rules: Partial<VersionRules> = {},
): ModelSetup => ({
  variant: {
    name: "test",
    description: "",
    rules: { ...etcd3_4RaftRules, ...rules },
  },
  scenario: buildScenario(scenario),
  searchConfig: buildSearchConfig(config),
});

/**
 * Builds a log from a string with one digit per entry, which gives the entry's term. Entries before
 * a "|" are compacted, as in "44|455".
 */
export function buildLog(text: string): RaftLog {
  const compacted = Math.max(0, text.indexOf("|"));
  const entries = [...text.replace("|", "")].map((term, i) => ({
    term: Number(term),
    last: i + 1,
  }));
  const runs = entries.filter(({ term }, i) => i >= compacted && term !== entries[i + 1]?.term);
  const log: Unbranded<RaftLog> = { base: entries[compacted - 1] ?? { term: 0, last: 0 }, runs };
  return log as RaftLog;
}

/**
 * Returns the fields of a node whose membership can change. If `change` is given, the last log
 * entry (index 6) carries that configuration change.
 */
export function buildNodeMembershipFields(
  voters: number[],
  learners: number[] = [],
  change?: Unbranded<RaftLog["runs"][number]["change"]>,
) {
  const runs = [
    { term: 4, last: 3 },
    { term: 5, last: 6, ...(change && { change }) },
  ];
  return {
    applied: 3,
    log: { base: { term: 0, last: 0, membership: { voters, learners } }, runs },
  };
}

export const buildPeerProgress = (id: number, fields: FixtureOverrides<PeerProgress> = {}) =>
  ({
    id,
    match: 6,
    next: 7,
    state: "replicate",
    paused: false,
    recentActive: false,
    inflights: [],
    ...fields,
  }) as PeerProgress;

export const buildNode = (fields: FixtureOverrides<NodeState> = {}) =>
  ({
    id: 1,
    term: 5,
    vote: 0,
    lead: 2,
    role: "follower",
    electionElapsed: 0,
    heartbeatElapsed: 0,
    timeout: 5,
    timeoutOpen: true,
    votes: [],
    leadTransferee: 0,
    pendingConfIndex: 0,
    commit: 3,
    log: buildLog("444555"),
    progress: [],
    ...fields,
  }) as NodeState;

/**
 * Builds member 1 as a leader that has committed its whole log. `peer` overrides the progress of
 * both followers.
 */
export const buildLeader = (
  fields: FixtureOverrides<NodeState> = {},
  peer: FixtureOverrides<PeerProgress> = {},
) =>
  buildNode({
    role: "leader",
    lead: 1,
    vote: 1,
    commit: 6,
    progress: [buildPeerProgress(1), buildPeerProgress(2, peer), buildPeerProgress(3, peer)],
    ...fields,
  });

/** Builds a message from member 2 to member 1 in term 5. */
export const buildMessage = (type: MessageType, fields: FixtureOverrides<Message> = {}) =>
  ({
    type,
    from: 2,
    to: 1,
    term: 5,
    logTerm: 0,
    index: 0,
    commit: 0,
    reject: false,
    rejectHint: 0,
    entries: [],
    context: "",
    ...fields,
  }) as Message;

/** Builds a message in flight. `age` is in ticks. */
export const buildInFlightMessage = (
  type: MessageType,
  fields: FixtureOverrides<Message> = {},
  age = 0,
) => ({
  message: buildMessage(type, fields),
  age,
});

const serverFields = [
  "up",
  "isolated",
  "broken",
  "paused",
  "pendingAdvanceTicks",
  "advancing",
  "panic",
  "serverReads",
  "isInStableCluster",
  "inbox",
] as const;
export type MemberFixtureOverrides = FixtureOverrides<
  NodeState & Pick<Member, (typeof serverFields)[number]>
>;

/** Builds a cluster member. `fields` may override fields of both the member and its Raft node. */
export const buildMember = (fields: MemberFixtureOverrides = {}) =>
  ({
    ...createMember(buildNode(omit(fields, serverFields))),
    ...pick(fields, serverFields),
  }) as Member;

/** Builds members 1, 2 and so on, which by default follow member 1. */
export const buildMembers = (list: readonly MemberFixtureOverrides[]) =>
  list.map((fields, i) => buildMember({ lead: 1, ...fields, id: i + 1 }));

/** Returns the fields of a member whose links to these peers are broken in both directions. */
export const buildMemberBrokenLinkFields = (...peers: number[]) => ({
  broken: peers.map((to) => ({ to, oneWay: false })),
});

export type MemberSpecOverrides = FixtureOverrides<Omit<InitialMemberSpec, "log">> & {
  log?: string;
};

/** Builds the initial members of a scenario, which by default know no leader. */
export const buildMemberSpecs = (list: readonly MemberSpecOverrides[]) =>
  list.map(({ log = "444555", ...fields }, i) => ({
    ...{
      name: `m${i + 1}`,
      term: 5,
      vote: 0,
      lead: 0,
      role: "follower",
      commit: 3,
      condition: "up",
    },
    ...fields,
    log: buildLog(log).runs,
  })) as InitialMemberSpec[];

/** Returns members with equal logs. "L" leads, "f" follows the first, "x" is down, and "-" knows no leader. */
export const createScenario = (members: string, electionTick = 3): ScenarioFile => ({
  format: "quorate-scenario",
  version: 2,
  electionTick,
  cluster: [...members].map((letter, i) => ({
    ...{ name: "abcde"[i]!, term: 2, commit: 2, log: [{ term: 2, last: 2 }] },
    ...({ L: { role: "leader" }, f: { lead: "a" }, x: { condition: "down" } } as const)[letter],
  })),
});
