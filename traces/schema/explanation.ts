/** The document of `quorate explain`: what happened, why, and what would have prevented it. */

import Type from "typebox";
import type { Static } from "typebox";

import { documentSchema, strictObject } from "./shared-types.ts";
import type { InferReadonly } from "./shared-types.ts";
import type { HistoryInvariantName } from "../logs/history/invariants.ts";

// Text from logs is data here, whatever it holds; who prints it makes it harmless.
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

const place = { file: text, line: number };

/** A line, and what it shows. */
const evidence = strictObject({ message: text, member: text, ...place });
export type Evidence = InferReadonly<typeof evidence>;

/** Each kind is defined in `traces/logs/diagnosis/causes/`. */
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
  "sealed",
  "unknown",
  "none",
);
export type CauseKind = Static<typeof kind>;

/** `members` are the names of those at fault. `reason` refines the kind, as in "refused" or "disk". */
const causeFields = {
  kind,
  members: list(text),
  reason: textOrNull,
  certainty: oneOf("confirmed", "likely", "unknown"),
};

/**
 * The cluster's time without a stable leader, or null if the logs show none. It lasted from `minMs` to
 * `maxMs` (null: no upper bound), to within two election timeouts. `durationMs` is null if no log shows
 * when it began. An ongoing outage is measured up to the last line.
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
export type ActionKind = Static<typeof action>;

const answer = strictObject({
  /** At the end of the logs; `member` by name. */
  leader: strictObject({
    state: oneOf("leads", "none", "unknown"),
    member: textOrNull,
    term: numberOrNull,
  }),
  cause: strictObject(causeFields),
  outage,
  /** The members whose logs would confirm or refute the cause. */
  settledBy: list(text),
  /** All findings in ranking order. The first is the cause. */
  findings: list(strictObject({ ...causeFields, outage, message: text, evidence: list(evidence) })),
  /** True if the diagnosis of this product has not met the accuracy bar on real servers. */
  experimental: flag,
  otherCauses: list(kind),
  /** Most useful first. */
  actions: list(strictObject({ kind: action, message: text })),
  /** The answer in words. `scope` names logs that were left out because they belong to another cluster. */
  summary: strictObject({
    status: text,
    cause: text,
    action: text,
    otherFindings: textOrNull,
    dataSafety: textOrNull,
    scope: textOrNull,
  }),
});
export type Answer = InferReadonly<typeof answer>;

/** null: no line says so. */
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
  /** electionMs / heartbeatMs: what raft counts in. */
  electionTick: numberOrNull,
  /** Where no line tells the times: what the members' campaigns and leases suggest. */
  estimated: Type.Union([estimate, Type.Null()]),
});
export type ExplainedSettings = InferReadonly<typeof clusterSettings>;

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
      ...place,
    }),
  ),
});
export type ExplainedMember = InferReadonly<typeof member>;

/** `atMs`: since the episode began, on one clock for all; null: no timestamp tells. */
const at = { member: text, term: number, ...place, atMs: amountOrNull };
const campaign = strictObject({ ...at, why: oneOf("timeout", "transfer") });

const timelineEntry = strictObject({
  atMs: amountOrNull,
  timestamp: textOrNull,
  member: text,
  message: text,
  ...place,
});
export type TimelineEntry = InferReadonly<typeof timelineEntry>;

const cause = strictObject({ kind, message: text, evidence: list(evidence) });
export type ExplainedCause = InferReadonly<typeof cause>;

/** Of the exact distribution of the time to a stable leader, messages prompt (quorate odds). */
const odds = strictObject({
  variant: text,
  scenario: text,
  electionTick: number,
  tickMs: amount,
  meanMs: amountOrNull,
  p99Ms: amountOrNull,
  /** The longest time of any execution; null: there is no bound. */
  maxMs: amountOrNull,
  expectedCampaigns: amountOrNull,
  expectedStepDowns: amountOrNull,
  /** The probability to take as long as this episode took, or longer. */
  atLeastAsLong: amountOrNull,
});
export type ModelOdds = InferReadonly<typeof odds>;

/** From this line on; the next one ends it. `leader`: null: nobody led, for `lastedMs`. */
const leadershipPeriod = strictObject({
  leader: textOrNull,
  term: numberOrNull,
  durationMs: amountOrNull,
  ...place,
});
export type LeadershipPeriod = InferReadonly<typeof leadershipPeriod>;

const expectedEffect = strictObject({ message: text, model: odds });
export type ExpectedEffect = InferReadonly<typeof expectedEffect>;

const staleReads = strictObject({ message: text, evidence: list(evidence) });
export type StaleReadRisk = InferReadonly<typeof staleReads>;

const remedy = strictObject({
  action,
  message: text,
  /** The causes that it removes or softens. */
  against: list(kind),
  /** What the model says of the same start, before and after; null: the model has no such thing. */
  model: Type.Union([strictObject({ now: odds, then: odds }), Type.Null()]),
});
export type Remedy = InferReadonly<typeof remedy>;

const episode = strictObject({
  number,
  /** "isolation": one member alone; the others did not notice. */
  kind: oneOf("disturbance", "isolation"),
  /** In one sentence. */
  message: text,
  /** `timestamp`: as the line has it. */
  began: strictObject({
    what: oneOf("start", "return", "leaderLost", "transfer", "isolation", "unknown"),
    member: text,
    message: text,
    ...place,
    timestamp: textOrNull,
  }),
  campaigns: list(campaign),
  /** Pre-votes asked for: they raise no term. */
  preCampaigns: list(campaign),
  elections: list(strictObject(at)),
  stepDowns: list(
    strictObject({
      ...at,
      newTerm: number,
      cause: Type.Union([strictObject({ message: text, from: text }), Type.Null()]),
    }),
  ),
  quorumLosses: list(strictObject(at)),
  votesIgnoredByLease: number,
  falseLeads: list(strictObject({ ...at, lead: text })),
  stable: Type.Union([strictObject({ leader: text, term: number }), Type.Null()]),
  /** How long the cluster had no stable leader; this is the duration that reports print. */
  outageMs: amountOrNull,
  /** From the beginning to the election of the stable leader; 0 if the leader stayed. */
  timeToStableMs: amountOrNull,
  /** By so much it may be more or less, as stamps and clock differences leave it open. */
  timeToStableUncertaintyMs: amountOrNull,
  timeline: list(timelineEntry),
  causes: list(cause),
  remedies: list(remedy),
});
export type ExplainedEpisode = InferReadonly<typeof episode>;

const clockDifference = strictObject({
  member: text,
  reference: text,
  aheadMs: amountOrNull,
  uncertaintyMs: amountOrNull,
  shown: oneOf("apart", "none shown", "unknown"),
  message: text,
});
export type ExplainedClock = InferReadonly<typeof clockDifference>;

/** A check of the history, whether it holds, and where not. */
const check = strictObject({
  name: Type.Unsafe<HistoryInvariantName>(text),
  description: text,
  holds: flag,
  violations: list(strictObject({ message: text, evidence: list(evidence) })),
});
export type ExplainedCheck = InferReadonly<typeof check>;

export const explanationSchema = documentSchema(
  "quorate-explanation",
  "explanation",
  "What quorate explain found.",
  {
    answer,
    /** What the advice would change, by the model; null: the model does not answer that. */
    expectedEffect: Type.Union([expectedEffect, Type.Null()]),
    /** A read that may have returned old data; null: no line suggests it. */
    staleReads: Type.Union([staleReads, Type.Null()]),
    /** Where the trouble that the answer names begins; null: there is none. */
    finding: Type.Union([strictObject({ ...place, episode: numberOrNull }), Type.Null()]),
    /** Who led, in order. */
    leadershipPeriods: list(leadershipPeriod),
    /** Each member's consecutive states. `timestamp` is a time of day; the last state has no duration. */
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
    /** Named in lines, without a log. */
    absent: list(strictObject({ name: text, id: text })),
    clusterSize: numberOrNull,
    settings: clusterSettings,
    episodes: list(episode),
    clockDifferences: list(clockDifference),
    checks: list(check),
    /** How many lines of each kind a file has. */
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
    /** Lines that speak of raft and could not be read: the first of each source. */
    unparsed: list(strictObject({ ...place, text, why: text })),
    /** Whether every episode has a cause; what is missing, if not. */
    complete: flag,
    missing: list(text),
  },
);
export type Explanation = InferReadonly<typeof explanationSchema>;
