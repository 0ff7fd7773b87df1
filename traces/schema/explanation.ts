/**
 * Defines the schema of the diagnosis that `quorate explain` writes. The diagnosis divides the logs
 * into episodes, which are the periods in which the cluster or a single member had no leader.
 */

import Type from "typebox";
import type { Static } from "typebox";

import { createDocumentSchema, strictObject } from "./shared-types.ts";
import type { InferReadonly } from "./shared-types.ts";
import type { ServerLogInvariantName } from "../logs/history/invariants.ts";

// Text from logs is stored verbatim. Code that displays it must escape it.
const text = Type.String();
const flag = Type.Boolean();
const number = Type.Integer({ minimum: 0 });
const amount = Type.Number();
const orNull = <Value>(type: "string" | "number" | "integer" | "boolean") =>
  Type.Unsafe<Value | null>({ type: [type, "null"] });
const textOrNull = orNull<string>("string");
const numberOrNull = orNull<number>("integer");
const amountOrNull = orNull<number>("number");
const flagOrNull = orNull<boolean>("boolean");
const list = Type.Array;
const oneOf = <const Words extends readonly (string | null)[]>(...words: Words) =>
  Type.Unsafe<Words[number]>({ enum: words });

const locationFields = { file: text, line: number };

/** A log line that supports a finding. */
const evidence = strictObject({ message: text, member: text, ...locationFields });
export type LogLineEvidence = InferReadonly<typeof evidence>;

/** The kinds of root cause. Their detectors are in `traces/logs/diagnosis/causes/`. */
const kind = oneOf(
  "memberDown",
  "processPaused",
  "slowLeader",
  "slowFollower",
  "peersUnreachable",
  "linkLost",
  "lostQuorum",
  "splitVote",
  "rejoinerWithHigherTerm",
  "staleCandidate",
  "falseLeadLivelock",
  "plannedTransfer",
  "bootstrap",
  "clusterIdMismatch",
  "wrongInitialCluster",
  "memberRemoved",
  "logLost",
  "dataCorrupt",
  "outOfSpace",
  "crashLoop",
  "addressesChanged",
  "neverBootstrapped",
  "forcedRecovery",
  "sealed",
  "unknown",
  "none",
);
export type CauseKind = Static<typeof kind>;

/**
 * The fields that identify a cause. `members` names the members at fault, and `reason` gives a more
 * specific category within the kind, such as "refused" or "disk".
 */
const causeFields = {
  kind,
  members: list(text),
  reason: textOrNull,
  certainty: oneOf("confirmed", "likely", "unknown"),
};

/**
 * The period in which the cluster had no stable leader, or null if the logs show none. Its duration
 * is between `minMs` and `maxMs`, with an error of up to two election timeouts. `maxMs` is null if
 * there is no upper bound. `durationMs` is null if the logs do not show, to within two election
 * timeouts, when the outage began. An ongoing outage is measured up to the last log line.
 */
const outage = Type.Union([
  strictObject({ durationMs: amountOrNull, minMs: amount, maxMs: amountOrNull, ongoing: flag }),
  Type.Null(),
]);

const action = oneOf(
  ...(["fasterDisk", "lessLoad", "longerElectionTimeout", "shorterElectionTimeout"] as const),
  ...(["upgrade", "enablePreVote", "disableTickAdvance", "moveLeaderBeforeStop"] as const),
  ...(["fixNetwork", "startPeers", "renewCertificates", "fixClock", "fixNames"] as const),
  ...(["fixInitialCluster", "removeAndAddMember", "compactAndDefragment"] as const),
  ...(["recoverPeers", "unseal", "seeOtherLogs", "none"] as const),
);
export type AdviceActionKind = Static<typeof action>;

/**
 * The conclusion of the diagnosis, which consists of the current leader, the cause of the outage
 * and the recommended actions.
 */
const answer = strictObject({
  /** The leader at the end of the logs. `member` is its name. */
  leader: strictObject({
    state: oneOf("leads", "none", "unknown"),
    member: textOrNull,
    term: numberOrNull,
  }),
  cause: strictObject(causeFields),
  outage,
  /** The members whose logs would confirm or refute the cause. */
  settledBy: list(text),
  /** All findings, most important first. The first finding is reported as `cause`. */
  findings: list(strictObject({ ...causeFields, outage, message: text, evidence: list(evidence) })),
  /**
   * True if the logs come from a product for which the diagnosis has not yet met its accuracy
   * target on real servers (see test/integration/incidents/README.md).
   */
  experimental: flag,
  otherCauses: list(kind),
  /** The recommended actions, most useful first. */
  actions: list(strictObject({ kind: action, message: text })),
  /**
   * The sentences of the printed summary. `scope` lists the logs that were excluded because they
   * belong to another cluster or product.
   */
  summary: strictObject({
    status: text,
    cause: text,
    action: text,
    otherFindings: textOrNull,
    dataSafety: textOrNull,
    scope: textOrNull,
  }),
});
export type Diagnosis = InferReadonly<typeof answer>;

/** The server settings that were read from the logs. A setting is null if it was not logged. */
const settings = {
  heartbeatMs: amountOrNull,
  electionMs: amountOrNull,
  preVote: flagOrNull,
  tickAdvance: flagOrNull,
};

const estimate = strictObject({
  electionTick: numberOrNull,
  heartbeatMs: amountOrNull,
  electionMs: amountOrNull,
});

const clusterSettings = strictObject({
  ...settings,
  /** The election timeout in ticks: `electionMs / heartbeatMs`. */
  electionTick: numberOrNull,
  /**
   * The timer settings as estimated from the timing of campaigns and leases. They are used if the
   * actual settings were not logged.
   */
  estimated: Type.Union([estimate, Type.Null()]),
});
export type ServerSettingsFromLogs = InferReadonly<typeof clusterSettings>;

const member = strictObject({
  name: text,
  id: text,
  version: textOrNull,
  versionFrom: oneOf("line", "wording", "option", null),
  settings: strictObject(settings),
  processes: list(
    strictObject({
      pid: numberOrNull,
      begins: flag,
      end: oneOf("signal", "panic", "reboot", "memory", null),
      ...locationFields,
    }),
  ),
});

/**
 * The fields that are common to the events of an episode, such as campaigns and step-downs. `atMs`
 * is the time since the episode began, corrected for clock skew, or null if the logs have no
 * timestamps.
 */
const memberEventFields = { member: text, term: number, ...locationFields, atMs: amountOrNull };
const campaign = strictObject({ ...memberEventFields, trigger: oneOf("timeout", "transfer") });

const timelineEntry = strictObject({
  atMs: amountOrNull,
  timestamp: textOrNull,
  member: text,
  message: text,
  ...locationFields,
});
export type EpisodeTimelineEntry = InferReadonly<typeof timelineEntry>;

const cause = strictObject({ kind, message: text, evidence: list(evidence) });
export type ExplainedCause = InferReadonly<typeof cause>;

/**
 * Statistics of the time to a stable leader on a synchronous network, as computed by `quorate
 * odds`.
 */
const odds = strictObject({
  variant: text,
  scenario: text,
  electionTick: number,
  tickMs: amount,
  meanMs: amountOrNull,
  p99Ms: amountOrNull,
  /** The worst case over all executions, or null if it is unbounded or unknown. */
  maxMs: amountOrNull,
  expectedCampaigns: amountOrNull,
  expectedStepDowns: amountOrNull,
  /** The probability that recovery takes at least as long as it did in the logs. */
  atLeastAsLong: amountOrNull,
});
export type RecoveryTimeEstimate = InferReadonly<typeof odds>;

/**
 * A period in which the leader did not change. It starts at the given log line and ends when the
 * next period starts. `leader` is null if the cluster had no leader.
 */
const leadershipPeriod = strictObject({
  leader: textOrNull,
  term: numberOrNull,
  durationMs: amountOrNull,
  ...locationFields,
});
export type LeadershipPeriod = InferReadonly<typeof leadershipPeriod>;

const expectedEffect = strictObject({ message: text, model: odds });
export type PredictedRemedyEffect = InferReadonly<typeof expectedEffect>;

const staleReads = strictObject({ message: text, evidence: list(evidence) });
export type StaleReadEvidence = InferReadonly<typeof staleReads>;

const remedy = strictObject({
  action,
  message: text,
  /** The causes that the action removes or mitigates. */
  addresses: list(kind),
  /** The model's prediction without and with the action, or null if the model does not cover it. */
  model: Type.Union([strictObject({ before: odds, after: odds }), Type.Null()]),
});
export type Remedy = InferReadonly<typeof remedy>;

const episode = strictObject({
  number,
  /**
   * The scope of the episode. A "disturbance" affects the cluster. In an "isolation", a single
   * member has no leader and its peers are unaffected.
   */
  kind: oneOf("disturbance", "isolation"),
  /** A one-sentence summary. */
  message: text,
  /** The event that began the episode. `timestamp` is not corrected for clock skew. */
  began: strictObject({
    kind: oneOf("start", "return", "leaderLost", "transfer", "isolation", "unknown"),
    member: text,
    message: text,
    ...locationFields,
    timestamp: textOrNull,
  }),
  campaigns: list(campaign),
  /** The pre-vote campaigns, which do not raise the term. */
  preCampaigns: list(campaign),
  elections: list(strictObject(memberEventFields)),
  stepDowns: list(
    strictObject({
      ...memberEventFields,
      newTerm: number,
      cause: Type.Union([strictObject({ message: text, from: text }), Type.Null()]),
    }),
  ),
  quorumLosses: list(strictObject(memberEventFields)),
  votesIgnoredByLease: number,
  falseLeads: list(strictObject({ ...memberEventFields, lead: text })),
  stable: Type.Union([strictObject({ leader: text, term: number }), Type.Null()]),
  /**
   * The time for which the cluster had no stable leader. Reports print this value as the duration
   * of the episode.
   */
  outageMs: amountOrNull,
  /** The time until the stable leader was elected, or 0 if the leader did not change. */
  timeToStableMs: amountOrNull,
  /** The margin of error due to timestamp resolution and clock skew. */
  timeToStableUncertaintyMs: amountOrNull,
  timeline: list(timelineEntry),
  causes: list(cause),
  remedies: list(remedy),
});
export type ExplainedEpisode = InferReadonly<typeof episode>;

const clockDifference = strictObject({
  member: text,
  reference: text,
  /**
   * The offset to add to the member's timestamps to convert them to the reference member's clock,
   * or null if it is unknown.
   */
  offsetMs: amountOrNull,
  uncertaintyMs: amountOrNull,
  skew: oneOf("detected", "notDetected", "unknown"),
  message: text,
});
export type ExplainedClockOffset = InferReadonly<typeof clockDifference>;

/** The result of checking one invariant against the logs. */
const check = strictObject({
  name: Type.Unsafe<ServerLogInvariantName>(text),
  description: text,
  holds: flag,
  violations: list(strictObject({ message: text, evidence: list(evidence) })),
});

export const explanationSchema = createDocumentSchema(
  "quorate-explanation",
  "explanation",
  "The diagnosis produced by quorate explain.",
  {
    answer,
    /** The predicted effect of the recommended action, or null if the model does not cover it. */
    expectedEffect: Type.Union([expectedEffect, Type.Null()]),
    /** Evidence that a read may have been stale, or null if there is none. */
    staleReads: Type.Union([staleReads, Type.Null()]),
    /**
     * The log line at which the outage of the main finding began, or at which the finding itself
     * began if it caused no outage. It is null if the finding has no evidence.
     */
    finding: Type.Union([strictObject({ ...locationFields, episode: numberOrNull }), Type.Null()]),
    /** The leaders in chronological order. */
    leadershipPeriods: list(leadershipPeriod),
    /**
     * The states that each member went through, in order. `timestamp` is the time of day at which a
     * state began, and `durationMs` is null for the last state.
     */
    timelines: list(
      strictObject({
        member: text,
        periods: list(
          strictObject({
            state: oneOf("running", "stopping", "down", "paused", "partitioned", "unknown"),
            timestamp: textOrNull,
            durationMs: amountOrNull,
          }),
        ),
      }),
    ),
    members: list(member),
    /** The members that the logs mention but whose own logs were not given. */
    absent: list(strictObject({ name: text, id: text })),
    clusterSize: numberOrNull,
    settings: clusterSettings,
    episodes: list(episode),
    clockDifferences: list(clockDifference),
    checks: list(check),
    /** The line counts of each input file, by category. */
    sources: list(
      strictObject({
        file: text,
        lines: number,
        raft: number,
        server: number,
        noise: number,
        unknown: number,
        formats: Type.Record(text, number),
        warnings: list(text),
      }),
    ),
    /**
     * The first few lines of each input file that look like output of the Raft library but could
     * not be parsed.
     */
    unparsed: list(strictObject({ ...locationFields, text, message: text })),
    /**
     * True if the logs were fully analyzed and were sufficient to explain every outage. Otherwise,
     * `missing` lists the reasons why the diagnosis is incomplete.
     */
    complete: flag,
    missing: list(text),
  },
);
export type Explanation = InferReadonly<typeof explanationSchema>;
