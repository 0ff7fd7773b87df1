/**
 * Runs real etcd servers in zones. Each server has a network namespace of its own, and router.py delays
 * the packets between them. A partition drops packets silently, so TCP reacts as it would in production.
 */

import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";

import type { Timeline } from "#checker/model-check/options/timeline/timeline.ts";
import { EtcdCluster, type EtcdServerSettings } from "#test/tools/drill/cluster.ts";
import { createNamespaceNetwork, type NamespaceNetwork } from "#test/tools/drill/netns.ts";

export class ZoneCluster {
  private constructor(
    readonly servers: EtcdCluster<string>,
    private readonly network: NamespaceNetwork,
    private readonly router: ChildProcessWithoutNullStreams,
  ) {}

  static async start(
    names: readonly string[],
    roundTripsMs: Timeline["roundTripsMs"],
    settings: EtcdServerSettings,
  ): Promise<ZoneCluster> {
    const network = await createNamespaceNetwork(names);
    const router = spawnInNamespace(
      network.commandOnBridge([
        "python3",
        join(import.meta.dirname, "router.py"),
        JSON.stringify(roundTripsMs),
        ...names.map((name) => String(network.pidOf(name))),
      ]),
    );
    router.stderr.pipe(process.stderr);
    await waitForOutput(router, router.stdout);

    const urlsOf = (name: string) => {
      const url = `http://10.1.0.${names.indexOf(name) + 1}:2380`;
      return { listen: url, peer: url };
    };
    const servers = new EtcdCluster<string>(
      settings,
      { urlsOf, commandOn: network.commandOn },
      names,
    );
    for (const name of names) servers.start(name);
    return new ZoneCluster(servers, network, router);
  }

  /** Drops all packets between these members and the others. An empty list heals the partition. */
  setPartitioned(members: readonly string[]): void {
    const sides = this.servers.members.map((name) => members.includes(name));
    const links = sides.flatMap((side, from) =>
      sides.flatMap((otherSide, to) => (side === otherSide ? [] : [[from + 1, to + 1]])),
    );
    this.router.stdin.write(`${JSON.stringify(links)}\n`);
  }

  /** Makes a member's next fdatasync block. Returns the function that lets it continue. */
  async stallDisk(member: string): Promise<() => void> {
    const injection = ["-e", "trace=fdatasync", "-e", "inject=fdatasync:delay_enter=60000000"];
    const pid = String(this.servers.pidOf(member));
    const tracer = spawn("strace", ["-f", "-o", "/dev/null", ...injection, "-p", pid]);
    // strace reports that it has attached. When it exits, the blocked call goes on.
    await waitForOutput(tracer, tracer.stderr);
    return () => tracer.kill("SIGKILL");
  }

  async close(): Promise<void> {
    await this.servers.close();
    this.router.stdin.end();
    this.network.close();
  }
}

const spawnInNamespace = ([program, ...args]: readonly string[]) => spawn(program!, args);

/** @throws If the process exits before it prints anything. */
async function waitForOutput(
  child: ChildProcessWithoutNullStreams,
  stream: NodeJS.ReadableStream,
): Promise<void> {
  const exited = once(child, "exit").then(() => false);
  const hasOutput = await Promise.race([once(stream, "data").then(() => true), exited]);
  if (!hasOutput) throw new Error(`${child.spawnargs.join(" ")} has exited.`);
}
