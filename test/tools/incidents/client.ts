/**
 * A client that writes continuously to record which member is the leader and when the cluster is
 * unavailable.
 */

import type { RealServerCluster } from "./cluster.ts";
import type { RealServerOperations } from "./operations.ts";
import type { ServicePeriod } from "./recording.ts";

export interface WriteAvailabilityProbe {
  /** The periods in which the cluster accepted writes, in chronological order. */
  readonly service: readonly ServicePeriod[];
  /** Returns the current service period, or null during an outage. */
  readonly getCurrentPeriod: () => ServicePeriod | null;
  /**
   * Returns the longest delay of the probe timer since the previous call. A long delay indicates
   * that the machine is overloaded.
   */
  readonly takeMaxStallMs: () => number;
  readonly stop: () => void;
}

/**
 * Starts probing the last known leader five times per election timeout. If that leader does not
 * respond, all running members are probed. An outage is therefore overestimated by at most 0.4
 * election timeouts plus latency.
 */
export function startWriteAvailabilityProbe(
  cluster: RealServerCluster,
  driver: RealServerOperations,
): WriteAvailabilityProbe {
  const { electionMs } = cluster.schedule;
  const intervalMs = electionMs / 5;
  const service: { member: string; startMs: number; endMs: number }[] = [];
  let lastTickMs = Date.now();
  let maxStallMs = 0;

  function getCurrentPeriod() {
    const last = service.at(-1);
    return last !== undefined && Date.now() - last.endMs < electionMs ? last : null;
  }

  async function probe(member: string): Promise<void> {
    if (!(await driver.claimsLeadership(member))) return;
    await driver.write(member);
    // A deposed leader may have forwarded the write to its successor, so confirm the member's
    // leadership before starting a new period.
    if (getCurrentPeriod()?.member !== member && !(await driver.claimsLeadership(member))) return;
    const current = getCurrentPeriod();
    if (current?.member === member) {
      current.endMs = Date.now();
      return;
    }
    const previous = service.at(-1);
    cluster.note(
      `client: ${member} leads${previous ? `, after ${Date.now() - previous.endMs} ms without a write` : ""}`,
    );
    service.push({ member, startMs: Date.now(), endMs: Date.now() });
  }

  const timer = setInterval(() => {
    const last = service.at(-1);
    const members =
      last !== undefined && last.endMs >= lastTickMs ? [last.member] : cluster.listRunning();
    maxStallMs = Math.max(maxStallMs, Date.now() - lastTickMs - intervalMs);
    lastTickMs = Date.now();
    // Errors can be ignored, because a failed probe shows up as a gap between service periods.
    for (const member of members) probe(member).catch(() => undefined);
  }, intervalMs);

  function takeMaxStallMs(): number {
    const stallMs = maxStallMs;
    maxStallMs = 0;
    return stallMs;
  }

  return { service, getCurrentPeriod, takeMaxStallMs, stop: () => clearInterval(timer) };
}
