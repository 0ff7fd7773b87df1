/**
 * Finds the lines that rule out a pause or a disk stall as the reason for a silence. A member that is
 * paused or waits for its disk does not tick, so it neither times out nor steps down:
 *
 *     10:41:08  b became pre-candidate at term 7                            b ticks, but gets no heartbeat
 *     10:41:08  a stepped down to follower since quorum is not active       a ticks, but gets no reply
 *
 * Both members were running, so the fault must be in the network between them.
 */

import { uniqBy } from "es-toolkit";

import { isKind, selectFacts, sliceByTime, type Fact } from "./facts.ts";
import { formQuorum, type Logs } from "./logs.ts";
import { outageEndTimeouts, type Outage } from "./outage.ts";

/**
 * A follower that gets heartbeats until the step-down times out almost a whole timeout later. One that
 * times out within this fraction of a timeout must have lost them earlier.
 */
const earlyTimeouts = 0.75;

/**
 * Lists the signs that followers timed out while their leader was still sending heartbeats. It is empty unless
 * they would have been a quorum with it.
 */
export function listTickingFollowers(stepDown: Fact, logs: Logs): Fact[] {
  const { member: leader, timeMs } = stepDown;
  const timeoutMs = logs.timeoutMsOf(stepDown);
  const around = sliceByTime(
    logs.facts,
    timeMs - outageEndTimeouts * timeoutMs,
    timeMs + earlyTimeouts * timeoutMs,
  );

  // A leader that is being stopped closes its connections itself.
  if (selectFacts(around, "stopped").some(({ member }) => member === leader)) return [];

  // A member that starts advances its timer, and so campaigns without having waited.
  const started = selectFacts(around, "started").map(({ member }) => member);
  const timeouts = selectFacts(around, "campaign", "preCampaign").filter(
    ({ member, by }) => by === "timeout" && member !== leader && !started.includes(member),
  );
  // A follower takes on a candidate's term only once its own lease has run out.
  const votes = selectFacts(around, "enteredTerm").filter(
    ({ member, from }) => member !== leader && timeouts.some((timeout) => timeout.member === from),
  );
  const signs = uniqBy([...timeouts, ...votes], ({ member }) => member);
  return formQuorum([leader, ...signs.map(({ member }) => member)], timeMs, logs) ? signs : [];
}

/** Returns a line that the leader logged in a minority's outage, if that went on for a timeout after it. */
export function findSignOfLeader(outage: Outage, logs: Logs): Fact | undefined {
  const { trigger, last, formerLeader, members, isClusterWide, timeoutMs } = outage;
  if (isClusterWide || formerLeader === null || members.includes(formerLeader)) return undefined;
  const own = sliceByTime(logs.listFactsOf(formerLeader), trigger.timeMs, last.timeMs - timeoutMs);
  // A leader that reports a stall, or that starts, may well have been paused until then.
  if (own.some((fact) => isKind(fact, "stalled", "started"))) return undefined;
  return own.find((fact) => isKind(fact, "refused", "connected", "disconnected"));
}
