/**
 * Drivers that start, query and administer real etcd, Consul, Nomad and Vault servers. The drivers
 * never read a log, so the facts that they record are independent of the logs that `quorate
 * explain` diagnoses.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { pollUntilReady } from "./cluster.ts";
import type { RealServerCluster } from "./cluster.ts";
import type { ProductName } from "./schedule.ts";

export interface VoterNameAndId {
  readonly name: string;
  readonly id: string;
}

/**
 * The operations on one product's servers. Each promise rejects if the server returns an error or
 * does not respond.
 */
export interface RealServerOperations {
  readonly start: (member: string) => Promise<void> | void;
  readonly claimsLeadership: (member: string) => Promise<boolean>;
  /** Commits one entry through Raft. */
  readonly write: (member: string) => Promise<unknown>;
  readonly listVoters: (leader: string) => Promise<VoterNameAndId[]>;
  readonly transfer: (leader: string, successor: VoterNameAndId) => Promise<unknown>;
  /** Registers a new member before its first start, in products that require it. */
  readonly announce?: (leader: string, member: string) => Promise<void>;
  /** Removes a member by the procedure in the product's documentation, and stops its process. */
  readonly remove: (leader: string, member: VoterNameAndId) => Promise<void>;
}

export const serverOperationsByProduct: Record<
  ProductName,
  (cluster: RealServerCluster) => RealServerOperations
> = {
  etcd: createEtcdDriver,
  consul: createConsulDriver,
  nomad: createNomadDriver,
  vault: createVaultDriver,
};

/** Creates a driver that uses etcd's v2 API, which is the same from 3.1 to 3.4. */
function createEtcdDriver(cluster: RealServerCluster): RealServerOperations {
  const { call, schedule, network, founders } = cluster;
  const members = new Set(founders);
  const peerUrl = (member: string): string => `http://${network.addressOf(member)}:2380`;
  return {
    start(member) {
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
      if (schedule.logFormat === "json") flags.push("--logger=zap", "--log-outputs=stderr");
      cluster.spawn(member, flags);
    },
    claimsLeadership: async (member) =>
      (await call<{ state: string }>(member, "GET", "/v2/stats/self")).state === "StateLeader",
    write: (member) => call(member, "PUT", "/v2/keys/probe?value=1"),
    listVoters: async (leader) =>
      (await call<{ members: VoterNameAndId[] }>(leader, "GET", "/v2/members")).members,
    transfer: (leader, { id }) =>
      call(leader, "POST", "/v3beta/maintenance/transfer-leadership", {
        targetID: BigInt(`0x${id}`).toString(),
      }),
    async announce(leader, member) {
      await call(leader, "POST", "/v2/members", { peerURLs: [peerUrl(member)] });
      members.add(member);
    },
    async remove(leader, { name, id }) {
      // A leader that removes itself may exit before it responds, so ignore errors and wait for the
      // exit instead.
      await call(leader, "DELETE", `/v2/members/${id}`).catch(() => undefined);
      await cluster.waitForExit(name);
      members.delete(name);
    },
  };
}

function writeConfig(cluster: RealServerCluster, member: string, config: object): string {
  const path = join(cluster.dataDirectoryOf(member), "config.json");
  writeFileSync(path, JSON.stringify(config));
  return path;
}

/** Returns the operations that Consul and Nomad share. Both are configured to leave on SIGINT. */
function createAgentOperations(
  cluster: RealServerCluster,
): Omit<RealServerOperations, "start" | "write"> {
  const { call, network } = cluster;
  return {
    async claimsLeadership(member) {
      const address = await call<string>(member, "GET", "/v1/status/leader?stale");
      return address.startsWith(`${network.addressOf(member)}:`);
    },
    async listVoters(leader) {
      type Configuration = { Servers: { ID: string; Node: string; Voter: boolean }[] };
      const { Servers } = await call<Configuration>(
        leader,
        "GET",
        "/v1/operator/raft/configuration",
      );
      return Servers.filter((server) => server.Voter).map((server) => ({
        name: server.Node.replace(".global", ""),
        id: server.ID,
      }));
    },
    transfer: (leader, { id }) =>
      call(leader, "PUT", `/v1/operator/raft/transfer-leadership?id=${id}`),
    remove: (_leader, { name }) => cluster.terminate(name, "SIGINT"),
  };
}

function createConsulDriver(cluster: RealServerCluster): RealServerOperations {
  const { schedule, network, founders } = cluster;
  return {
    ...createAgentOperations(cluster),
    start(member) {
      const config = writeConfig(cluster, member, {
        server: true,
        node_name: member,
        data_dir: cluster.dataDirectoryOf(member),
        bind_addr: network.addressOf(member),
        client_addr: network.addressOf(member),
        bootstrap_expect: schedule.size,
        retry_join: founders.map(network.addressOf),
        retry_interval: "1s",
        performance: { raft_multiplier: schedule.electionMs / 1000 },
        skip_leave_on_interrupt: false,
        disable_update_check: true,
        log_json: schedule.logFormat === "json",
      });
      cluster.spawn(member, ["agent", `-config-file=${config}`]);
    },
    write: (member) => cluster.call(member, "PUT", "/v1/kv/probe", {}),
  };
}

function createNomadDriver(cluster: RealServerCluster): RealServerOperations {
  const { schedule, network, founders } = cluster;
  return {
    ...createAgentOperations(cluster),
    start(member) {
      const peers = founders.filter((name) => name !== member).map(network.addressOf);
      const config = writeConfig(cluster, member, {
        name: member,
        data_dir: cluster.dataDirectoryOf(member),
        bind_addr: network.addressOf(member),
        server: {
          enabled: true,
          bootstrap_expect: schedule.size,
          raft_multiplier: schedule.electionMs / 1000,
          server_join: { retry_join: peers, retry_interval: "1s" },
        },
        consul: { auto_advertise: false, server_auto_join: false, client_auto_join: false },
        leave_on_interrupt: true,
        disable_update_check: true,
        log_json: schedule.logFormat === "json",
      });
      cluster.spawn(member, ["agent", `-config=${config}`]);
    },
    write: (member) => cluster.call(member, "PUT", "/v1/namespace/probe", { Name: "probe" }),
  };
}

/**
 * Creates a driver whose `start` also unseals the member. For the first member, it initializes the
 * cluster as well.
 */
function createVaultDriver(cluster: RealServerCluster): RealServerOperations {
  const { schedule, network, founders } = cluster;
  let secrets: { keys: string[]; root_token: string } | undefined;
  const apiUrl = (member: string): string => `http://${network.addressOf(member)}:8200`;
  const call: RealServerCluster["call"] = (member, method, path, body) =>
    cluster.call(member, method, path, body, secrets && { "X-Vault-Token": secrets.root_token });
  return {
    async start(member) {
      const peers = founders.filter((name) => name !== member);
      const config = writeConfig(cluster, member, {
        storage: {
          raft: {
            path: cluster.dataDirectoryOf(member),
            node_id: member,
            performance_multiplier: String(schedule.electionMs / 1000),
            retry_join:
              member === founders[0]
                ? undefined
                : peers.map((name) => ({ leader_api_addr: apiUrl(name) })),
          },
        },
        listener: { tcp: { address: `${network.addressOf(member)}:8200`, tls_disable: true } },
        api_addr: apiUrl(member),
        cluster_addr: `https://${network.addressOf(member)}:8201`,
        disable_mlock: true,
        log_format: schedule.logFormat === "json" ? "json" : "standard",
      });
      cluster.spawn(member, ["server", `-config=${config}`]);
      const getStatus = () =>
        call<{ initialized: boolean; sealed: boolean }>(member, "GET", "/v1/sys/seal-status");
      await pollUntilReady(`${member} listens`, getStatus);
      if (member === founders[0])
        secrets ??= await call(member, "PUT", "/v1/sys/init", {
          secret_shares: 1,
          secret_threshold: 1,
        });
      await pollUntilReady(`${member} is initialized`, async () => (await getStatus()).initialized);
      await pollUntilReady(`${member} is unsealed`, async () => {
        await call(member, "PUT", "/v1/sys/unseal", { key: secrets?.keys[0] });
        return await pollUntilReady(
          "the key is accepted",
          async () => !(await getStatus()).sealed,
          10_000,
        );
      });
    },
    claimsLeadership: async (member) =>
      (await call<{ is_self: boolean }>(member, "GET", "/v1/sys/leader")).is_self,
    write: (member) => call(member, "PUT", "/v1/cubbyhole/probe", { value: "1" }),
    async listVoters(leader) {
      type Configuration = { data: { config: { servers: { node_id: string; voter: boolean }[] } } };
      const { data } = await call<Configuration>(
        leader,
        "GET",
        "/v1/sys/storage/raft/configuration",
      );
      return data.config.servers
        .filter(({ voter }) => voter)
        .map(({ node_id }) => ({ name: node_id, id: node_id }));
    },
    transfer: (leader) => call(leader, "PUT", "/v1/sys/step-down"),
    async remove(leader, { name, id }) {
      await call(leader, "POST", "/v1/sys/storage/raft/remove-peer", { server_id: id });
      await cluster.terminate(name, "SIGTERM");
    },
  };
}
