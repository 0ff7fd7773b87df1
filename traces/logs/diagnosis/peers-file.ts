/**
 * Builds the `peers.json` recovery file for Consul, Nomad and Vault.
 *
 * The file overrides the Raft configuration. If it lists too few servers, stale servers can form a
 * quorum and discard committed entries, so the file is built only if the logs prove which
 * configuration is the latest.
 */

import { isHostAndPort } from "../hashicorp/identity.ts";
import type { LogHistory, MemberHistory, ServerLogEvent } from "../history/history.ts";
import { quorumSize } from "../../../model/raft/node.ts";

/** The recovery file, or the reason why it cannot be built safely. */
export type PeersFileOrRefusal =
  | {
      readonly established: true;
      /**
       * The file's content. Its JSON strings contain no spaces, so line wrapping cannot split them.
       */
      readonly json: string;
      /** The Raft index of the configuration from which the list of servers is taken. */
      readonly index: number;
      /**
       * The listed servers that have a placeholder address, because no log shows the real address.
       */
      readonly withoutAddress: readonly string[];
      /** The servers that appear only in older configurations. */
      readonly omitted: readonly string[];
    }
  | { readonly established: false; readonly problem: string };

type Configuration = Extract<ServerLogEvent, { readonly kind: "configured" }>;

/**
 * Builds the file from the configuration with the highest index and each server's current address.
 *
 * The file is built only if a majority of that configuration's voters logged their current
 * configuration. Each membership change adds or removes one server, so at least one voter in that
 * majority would have stored any later committed configuration.
 */
export function buildPeersFile(
  history: LogHistory,
  formatNames: (ids: readonly string[]) => string,
): PeersFileOrRefusal {
  const refuse = (problem: string): PeersFileOrRefusal => ({ established: false, problem });
  const stored = new Map<string, Configuration>();
  for (const member of history.members) {
    const configuration = findCurrentConfiguration(member);
    if (configuration === null || configuration.servers.length === 0)
      return refuse(
        `the log of ${formatNames([member.id])} does not show its current configuration`,
      );
    stored.set(member.id, configuration);
  }
  const [latest, ...older] = [...stored.values()].toSorted((a, b) => b.index - a.index);
  if (latest === undefined) return refuse("the logs do not show a Raft configuration");
  const { index, servers } = latest;
  if (
    older.some((other) => other.index === index && membershipKey(other) !== membershipKey(latest))
  )
    return refuse(`the logs disagree about the configuration at index ${index}`);

  const listed = servers.map(({ id }) => id);
  const unlisted = [...stored.keys()].filter((id) => !listed.includes(id));
  if (unlisted.length > 0)
    return refuse(
      `the latest configuration (index ${index}) does not include ${formatNames(unlisted)}`,
    );
  const voters = servers.filter(({ isVoter }) => isVoter).map(({ id }) => id);
  const withoutLog = voters.filter((id) => !stored.has(id));
  if (voters.length - withoutLog.length < quorumSize(voters.length))
    return refuse(`${formatNames(withoutLog)} may have a later configuration`);

  const withoutAddress = listed.filter((id) => !isHostAndPort(stored.get(id)?.own ?? ""));
  // Raft protocol 2 identifies servers by address, and its file is a plain list of addresses.
  const isProtocol2 = servers.every(({ raftId }) => isHostAndPort(raftId));
  const entries = servers.map(({ id, raftId, isVoter }) => {
    const address = withoutAddress.includes(id) ? `NEW-ADDRESS-OF-${raftId}` : stored.get(id)?.own;
    return JSON.stringify(isProtocol2 ? address : { id: raftId, address, non_voter: !isVoter });
  });
  const formerIds = new Set(older.flatMap((other) => other.servers.map(({ id }) => id)));
  const omitted = [...formerIds].filter((id) => !listed.includes(id));
  return { established: true, json: `[${entries.join(", ")}]`, index, withoutAddress, omitted };
}

/**
 * Returns the configuration that the member logged at its last startup, or null if a leader may
 * have changed it since.
 */
function findCurrentConfiguration({ server, raft }: MemberHistory): Configuration | null {
  const start = server.findLast(({ event }) => event.kind === "configured");
  if (start?.event.kind !== "configured") return null;
  const hadLeader = raft.some(
    ({ order, parsed }) => order > start.order && leaderLines.has(parsed.kind),
  );
  return hadLeader ? null : start.event;
}

/**
 * The kinds of log line that show that a member had a leader. "lostLeader" covers all followers,
 * because recovery is advised only when the cluster has no leader. By then, every follower that had
 * a leader has logged losing that leader.
 */
const leaderLines = new Set(["becameLeader", "lostLeader"]);

function membershipKey({ servers }: Configuration): string {
  return servers
    .map(({ raftId, isVoter }) => `${raftId} ${isVoter}`)
    .toSorted()
    .join();
}
