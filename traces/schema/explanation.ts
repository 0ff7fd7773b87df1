/** The document of `quorate explain`: what happened, why, and what would have prevented it. */

import Type from "typebox";
import type { Static } from "typebox";

import { document, whole } from "./shared-types.ts";
import type { Document } from "./shared-types.ts";
import type { CheckName } from "../logs/history/invariants.ts";
import { kinds } from "../logs/diagnosis/cause.ts";
import type { Reason } from "../logs/diagnosis/outages.ts";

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

const kind = oneOf(...kinds);
const action = oneOf(
  ...(["fasterDisk", "lessLoad", "longerElectionTimeout", "shorterElectionTimeout"] as const),
  ...(["upgrade", "enablePreVote", "disableTickAdvance", "moveLeaderBeforeStop"] as const),
  ...(["fixNetwork", "startPeers", "renewCertificates", "fixClock", "fixNames"] as const),
  ...(["fixInitialCluster", "removeAndAddMember", "compactAndDefragment"] as const),
  ...(["recoverPeers", "unseal", "seeOtherLogs", "none"] as const),
);
export type ActionKind = Static<typeof action>;

const answer = whole({
  /** At the end of the logs; `member` by name. */
  leader: whole({
    state: oneOf("leads", "none", "unknown"),
    member: textOrNull,
    term: numberOrNull,
  }),
  /** `members`: the culprits, by name. */
  cause: whole({
    kind,
    members: list(text),
    reason: orNull<Reason | "disk" | "load">("string"),
  }),
  otherCauses: list(kind),
  /** Most useful first. */
  actions: list(whole({ kind: action, message: text })),
  /** The answer in words. `scope` names logs that were left out because they belong to another cluster. */
  summary: whole({
    status: text,
    cause: text,
    action: text,
    dataSafety: textOrNull,
    scope: textOrNull,
  }),
});
export type Answer = Document<typeof answer>;

/** null: no line says so. */
const settings = {
  heartbeatMs: amountOrNull,
  electionMs: amountOrNull,
  preVote: flagOrNull,
  tickAdvance: flagOrNull,
};

const estimate = whole({
  electionTick: numberOrNull,
  heartbeatMs: amountOrNull,
  electionMs: amountOrNull,
});

const clusterSettings = whole({
  ...settings,
  /** electionMs / heartbeatMs: what raft counts in. */
  electionTick: numberOrNull,
  /** Where no line tells the times: what the members' campaigns and leases suggest. */
  estimated: Type.Union([estimate, Type.Null()]),
});
export type ExplainedSettings = Document<typeof clusterSettings>;

const place = { file: text, line: number };

const member = whole({
  name: text,
  id: text,
  version: textOrNull,
  versionFrom: oneOf("line", "wording", "option", null),
  settings: whole(settings),
  processes: list(
    whole({
      pid: numberOrNull,
      begins: flag,
      end: oneOf("signal", "panic", "reboot", "memory", null),
      ...place,
    }),
  ),
});
export type ExplainedMember = Document<typeof member>;

/** A line, and what it shows. */
const evidence = whole({ message: text, member: text, ...place });
export type Evidence = Document<typeof evidence>;

/** `atMs`: since the episode began, on one clock for all; null: no timestamp tells. */
const at = { member: text, term: number, ...place, atMs: amountOrNull };
const campaign = whole({ ...at, why: oneOf("timeout", "transfer") });

const timelineEntry = whole({
  atMs: amountOrNull,
  timestamp: textOrNull,
  member: text,
  message: text,
  ...place,
});
export type TimelineEntry = Document<typeof timelineEntry>;

const cause = whole({ kind, message: text, evidence: list(evidence) });
export type Cause = Document<typeof cause>;

/** Of the exact distribution of the time to a stable leader, messages prompt (quorate odds). */
const odds = whole({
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
export type ModelOdds = Document<typeof odds>;

/** From this line on; the next one ends it. `leader`: null: nobody led, for `lastedMs`. */
const reign = whole({ leader: textOrNull, term: numberOrNull, durationMs: amountOrNull, ...place });
export type Reign = Document<typeof reign>;

const expectedEffect = whole({ message: text, model: odds });
export type Gain = Document<typeof expectedEffect>;

const staleReads = whole({ message: text, evidence: list(evidence) });
export type OldReads = Document<typeof staleReads>;

const remedy = whole({
  action,
  message: text,
  /** The causes that it removes or softens. */
  against: list(kind),
  /** What the model says of the same start, before and after; null: the model has no such thing. */
  model: Type.Union([whole({ now: odds, then: odds }), Type.Null()]),
});
export type Remedy = Document<typeof remedy>;

const episode = whole({
  number,
  /** "isolation": one member alone; the others did not notice. */
  kind: oneOf("disturbance", "isolation"),
  /** In one sentence. */
  message: text,
  /** `timestamp`: as the line has it. */
  began: whole({
    what: oneOf("start", "return", "leaderLost", "transfer", "isolation", "election", "unknown"),
    member: text,
    message: text,
    ...place,
    timestamp: textOrNull,
  }),
  campaigns: list(campaign),
  /** Pre-votes asked for: they raise no term. */
  preCampaigns: list(campaign),
  elections: list(whole(at)),
  stepDowns: list(
    whole({
      ...at,
      newTerm: number,
      cause: Type.Union([whole({ message: text, from: text }), Type.Null()]),
    }),
  ),
  quorumLosses: list(whole(at)),
  votesIgnoredByLease: number,
  falseLeads: list(whole({ ...at, lead: text })),
  stable: Type.Union([whole({ leader: text, term: number }), Type.Null()]),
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
export type ExplainedEpisode = Document<typeof episode>;

const clockDifference = whole({
  member: text,
  reference: text,
  aheadMs: amountOrNull,
  uncertaintyMs: amountOrNull,
  shown: oneOf("apart", "none shown", "unknown"),
  message: text,
});
export type ExplainedClock = Document<typeof clockDifference>;

/** A check of the history, whether it holds, and where not. */
const check = whole({
  name: Type.Unsafe<CheckName>(text),
  description: text,
  holds: flag,
  violations: list(whole({ message: text, evidence: list(evidence) })),
});
export type ExplainedCheck = Document<typeof check>;

export const explanation = document(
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
    finding: Type.Union([whole({ ...place, episode: numberOrNull }), Type.Null()]),
    /** Who led, in order. */
    leadershipPeriods: list(reign),
    members: list(member),
    /** Named in lines, without a log. */
    absent: list(whole({ name: text, id: text })),
    clusterSize: numberOrNull,
    settings: clusterSettings,
    episodes: list(episode),
    clockDifferences: list(clockDifference),
    checks: list(check),
    /** How many lines of each kind a file has. */
    sources: list(
      whole({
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
    unparsed: list(whole({ ...place, text, why: text })),
    /** Whether every episode has a cause; what is missing, if not. */
    complete: flag,
    missing: list(text),
  },
);
export type Explanation = Document<typeof explanation>;
