/**
 * Starts, queries and administers real etcd servers. These operations never read a log, so the
 * facts that they record are independent of the logs that `quorate incident` reads.
 */

import type { RealServerCluster } from "./cluster.ts";
import { hasCurrentDefaults } from "./schedule.ts";

export interface VoterNameAndId {
  readonly name: string;
  readonly id: string;
}

/**
 * The operations on the servers of a cluster. Each promise rejects if the server returns an error or
 * does not respond.
 */
export interface RealServerOperations {
  readonly start: (member: string, ...moreFlags: string[]) => void;
  readonly claimsLeadership: (member: string) => Promise<boolean>;
  /** Commits one entry through Raft. */
  readonly write: (member: string) => Promise<unknown>;
  readonly listVoters: (leader: string) => Promise<VoterNameAndId[]>;
  readonly transfer: (leader: string, successor: VoterNameAndId) => Promise<unknown>;
  /** Registers a new member before its first start. */
  readonly announce: (leader: string, member: string) => Promise<void>;
  /** Removes a member and waits for its process to exit. */
  readonly remove: (leader: string, member: VoterNameAndId) => Promise<void>;
}

type AdminApi = Pick<RealServerOperations, "claimsLeadership" | "write" | "listVoters"> & {
  readonly transferPath: string;
  readonly add: (leader: string, peerURLs: readonly string[]) => Promise<unknown>;
  readonly remove: (leader: string, id: string) => Promise<unknown>;
};

const toDecimal = (id: string): string => BigInt(`0x${id}`).toString();

/** The v2 API is the same from 3.1 to 3.4. */
const createV2Api = ({ call }: RealServerCluster): AdminApi => ({
  claimsLeadership: async (member) =>
    (await call<{ state: string }>(member, "GET", "/v2/stats/self")).state === "StateLeader",
  write: (member) => call(member, "PUT", "/v2/keys/probe?value=1"),
  listVoters: async (leader) =>
    (await call<{ members: VoterNameAndId[] }>(leader, "GET", "/v2/members")).members,
  transferPath: "/v3beta/maintenance/transfer-leadership",
  add: (leader, peerURLs) => call(leader, "POST", "/v2/members", { peerURLs }),
  remove: (leader, id) => call(leader, "DELETE", `/v2/members/${id}`),
});

const createV3Api = ({ call }: RealServerCluster): AdminApi => ({
  async claimsLeadership(member) {
    type Status = { leader?: string; header: { member_id: string } };
    const { leader, header } = await call<Status>(member, "POST", "/v3/maintenance/status");
    return leader === header.member_id;
  },
  write: (member) => call(member, "POST", "/v3/kv/put", { key: "cA==", value: "MQ==" }),
  async listVoters(leader) {
    type List = { members: { ID: string; name: string }[] };
    const { members } = await call<List>(leader, "POST", "/v3/cluster/member/list");
    return members.map(({ ID, name }) => ({ name, id: BigInt(ID).toString(16) }));
  },
  transferPath: "/v3/maintenance/transfer-leadership",
  add: (leader, peerURLs) => call(leader, "POST", "/v3/cluster/member/add", { peerURLs }),
  remove: (leader, id) => call(leader, "POST", "/v3/cluster/member/remove", { ID: toDecimal(id) }),
});

export function createEtcdDriver(cluster: RealServerCluster): RealServerOperations {
  const { call, schedule, network, founders } = cluster;
  const api = hasCurrentDefaults(schedule.version) ? createV3Api(cluster) : createV2Api(cluster);
  const members = new Set(founders);
  const peerUrl = (member: string): string => `http://${network.addressOf(member)}:2380`;
  return {
    ...api,
    start(member, ...moreFlags) {
      const clientUrl = `http://${network.addressOf(member)}:2379`;
      const flags = [
        `--name=${member}`,
        `--data-dir=${cluster.dataDirectoryOf(member)}`,
        `--listen-peer-urls=${peerUrl(member)}`,
        `--initial-advertise-peer-urls=${peerUrl(member)}`,
        `--listen-client-urls=${clientUrl}`,
        `--advertise-client-urls=${clientUrl}`,
        `--initial-cluster=${[...members].map((name) => `${name}=${peerUrl(name)}`).join()}`,
        `--initial-cluster-token=incident-${schedule.seed}`,
        `--initial-cluster-state=${founders.includes(member) ? "new" : "existing"}`,
        `--election-timeout=${schedule.electionMs}`,
        `--heartbeat-interval=${schedule.electionMs / 10}`,
      ];
      if (schedule.version.startsWith("3.4."))
        flags.push("--enable-v2", `--pre-vote=${schedule.preVote}`);
      if (hasCurrentDefaults(schedule.version) && !schedule.preVote) flags.push("--pre-vote=false");
      if (schedule.logFormat === "json") flags.push("--logger=zap", "--log-outputs=stderr");
      cluster.spawn(member, [...flags, ...moreFlags]);
    },
    transfer: (leader, { id }) =>
      call(leader, "POST", api.transferPath, { targetID: toDecimal(id) }),
    async announce(leader, member) {
      await api.add(leader, [peerUrl(member)]);
      members.add(member);
    },
    async remove(leader, { name, id }) {
      // A leader that removes itself may exit before it responds, so ignore errors and wait for the
      // exit instead.
      await api.remove(leader, id).catch(() => undefined);
      await cluster.waitForExit(name);
      members.delete(name);
    },
  };
}
