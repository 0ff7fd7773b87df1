/**
 * Selects the Consul, Nomad and Vault log lines that can be used to compare the servers' clocks.
 */

import type { ClockAlignmentEvent } from "../history/clock-alignment.ts";
import type { HashicorpLineWithIdResolver } from "./elections.ts";
import { parseRaftServerList } from "./lines.ts";

/** Lists the events in one server's log that other servers log at nearly the same time. */
export function listHashicorpClockAlignmentEvents(
  member: string,
  lines: readonly HashicorpLineWithIdResolver[],
): ClockAlignmentEvent[] {
  const events: ClockAlignmentEvent[] = [];
  let isFirstProcess = false;
  let wasFollower = true;
  const seenPeers = new Set([member]);
  for (const { record, resolveId } of lines) {
    const { timestamp, hashicorp } = record;
    const { index, name = "", from = "", peer = "", servers = "" } = hashicorp.values;
    const add = (key: string, isUnique = false): void => {
      if (timestamp !== null) events.push({ member, key, timestamp, isUnique });
    };
    const isNonVoter = (id: string): boolean =>
      parseRaftServerList(servers).some((server) => !server.isVoter && resolveId(server.id) === id);
    switch (hashicorp.kind) {
      case "configuration":
        isFirstProcess = index === "0";
        wasFollower = true;
        // A Vault server starts Raft as soon as the leader adds it.
        if (index === "1" && isNonVoter(member)) add(`added ${member}`, true);
        break;
      case "configurationChanged":
        if (isNonVoter(resolveId(peer))) add(`added ${resolveId(peer)}`, true);
        break;
      case "memberJoined":
        // When two new servers first discover each other, both log a join, so the timestamps can be
        // compared. Later joins are ignored, because only one of the two servers logs the join
        // after a restart.
        if (isFirstProcess && !seenPeers.has(resolveId(name)))
          add(`met ${[member, resolveId(name)].sort().join(" ")}`, true);
        seenPeers.add(resolveId(name));
        break;
      case "memberFailed":
      case "memberLeft":
      case "leaderAnnounced":
        add(`${hashicorp.kind} ${name}`);
        break;
      case "candidate":
        wasFollower = false;
        add(`campaign ${member}`);
        break;
      case "rejectedHasLeader":
      case "rejectedStaleTerm":
      case "rejectedStaleIndex":
        add(`campaign ${resolveId(from)}`);
        break;
      case "leader":
        add("election");
        break;
      case "follower":
        if (!wasFollower) add("election");
        wasFollower = true;
        break;
      default:
    }
  }
  return events;
}
