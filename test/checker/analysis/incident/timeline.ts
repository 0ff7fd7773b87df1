/**
 * Builds facts without log lines, so that a test can put one exactly on a boundary. A *timeline* gives
 * the milliseconds, the member, the kind and the details of each: "0 a elected 2; 10 b follows 2 a".
 * The voters are a, b and c. They tick every 100 ms, and their election timeout is 1000 ms.
 */

import { findDowntimes } from "#checker/analysis/incident/explain/downtimes.ts";
import { selectFacts, type Fact } from "#checker/analysis/incident/explain/facts.ts";
import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import { findOutages, type ExplainedOutage } from "#checker/analysis/incident/explain/outages.ts";

const readCampaign = (term: string, by = "timeout") => ({ term: Number(term), by });
const readTerm = (term: string) => ({ term: Number(term) });

const detailReaders: Record<Fact["kind"], (...words: string[]) => object> = {
  started: readTerm,
  stopped: () => ({}),
  exited: () => ({}),
  failed: () => ({}),
  stalled: (ms, where) => ({ durationMs: Number(ms), isDisk: where === "disk" }),
  connected: (peer) => ({ peer }),
  disconnected: (peer, how) => ({
    peer,
    isClosedByPeer: how === "closed",
    isProbe: false,
    wasOutOfContact: how === "first",
  }),
  campaign: readCampaign,
  preCampaign: readCampaign,
  enteredTerm: (term, from) => ({ ...readTerm(term), from }),
  refused: (candidate, reason, type) => ({ candidate, reason, isPreVote: type === "preVote" }),
  elected: readTerm,
  follows: (term, leader) => ({ ...readTerm(term), leader }),
  lostQuorum: readTerm,
  deposed: (terms, from, type) => {
    const [oldTerm, term] = terms.split("→").map(Number);
    return { oldTerm, term, from, isReply: type !== "request" };
  },
};

const voters = ["a", "b", "c"];
const sharedEvents = [{ kind: "setting", settings: { heartbeatMs: 100, electionMs: 1000 } }];
const createMember = (name: string) => ({ id: name, name, raft: [], server: [], sharedEvents });

function parseFact(text: string, position: number): Fact {
  const [time, member, kind, ...words] = text.split(" ");
  const timeMs = Number(time);
  const location = { file: `${member}.log`, line: position + 1 };
  const line = { source: "server", process: 0, timestamp: null, text, location, event: { kind } };
  const source = { member: createMember(member!), line, position, timeMs, ms: timeMs };
  const details = detailReaders[kind as Fact["kind"]](...words);
  return { kind, member, timeMs, source, ...details } as unknown as Fact;
}

export function parseTimeline(timeline: string): Logs {
  const facts = timeline.split("; ").map(parseFact);
  const all = facts.map(({ source }) => source);
  return {
    history: { members: voters.map(createMember), absent: [], unattributed: [], reset: null },
    order: {
      displayClock: { member: null, aheadMs: new Map() },
      all,
      byMember: Map.groupBy(all, ({ member }) => member.id),
    },
    facts,
    listFacts: (kind: Fact["kind"]) => selectFacts(facts, kind),
    listFactsOf: (name: string) => facts.filter(({ member }) => member === name),
    downtimes: findDowntimes(facts),
    logGaps: [],
    nameOf: (id: string) => id,
    listVoters: () => voters,
    clusterSize: { voters: voters.length, isStated: true },
    timeoutMsOf: () => 1000,
    options: {},
  } as unknown as Logs;
}

/** Returns the logs of a cluster that a leads in term 2 when the timeline begins. */
export const continueTerm2 = (timeline: string): Logs =>
  parseTimeline(`0 a elected 2; 0 b follows 2 a; 0 c follows 2 a; ${timeline}`);

/** Like {@link continueTerm2}, but also returns the last outage. */
export function findLastOutage(timeline: string): [ExplainedOutage, Logs] {
  const logs = continueTerm2(timeline);
  return [findOutages(logs).at(-1)!, logs];
}

/** The followers time out, which proves an outage at 5000 ms. */
export const timeOut = "4990 b campaign 3; 5000 c enteredTerm 3 b";
export const handOver = "4990 b campaign 3 transfer; 5000 a deposed 2→3 b request";
export const disrupt = "4900 c campaign 3; 5000 a deposed 2→3 c";

/** c resets a's timer with a campaign that its stale log cannot win. */
export const obstruct = (ms: number, term: number): string =>
  `${ms} c campaign ${term}; ${ms + 1} a enteredTerm ${term} c; ${ms + 2} a refused c staleLog`;
