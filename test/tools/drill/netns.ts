/**
 * Runs each server in a separate network namespace. A veth pair connects each
 * namespace to a shared bridge. TCP then behaves as it does in a real partition or reboot. This
 * needs Linux with user namespaces, but not root.
 *
 * Each namespace is kept alive by a process that exits when its standard input closes, so no
 * namespace outlives the current process.
 */

import { execFile, spawn, type ChildProcess } from "node:child_process";

export interface NamespaceNetwork {
  readonly addressOf: (member: string) => string;
  /** Returns the ID of a process in the member's namespace. */
  readonly pidOf: (member: string) => number;
  /** Wraps `command` so that it runs on the member's host. */
  readonly commandOn: (member: string, command: readonly string[]) => readonly string[];
  /**
   * Wraps `command` so that it runs in the bridge's namespace, where it can reach every connected
   * member.
   */
  readonly commandOnBridge: (command: readonly string[]) => readonly string[];
  /**
   * Brings a member's interface up or down. While it is down, the member's connections fail with
   * "network is unreachable".
   */
  readonly setInterfaceUp: (member: string, isUp: boolean) => Promise<void>;
  /**
   * Attaches a member to the bridge or detaches it. A detached member's packets are dropped
   * silently.
   */
  readonly setAttached: (member: string, isAttached: boolean) => Promise<void>;
  /** Moves members to a second bridge, on which they reach only each other, or back. */
  readonly setSplit: (members: readonly string[], isSplit: boolean) => Promise<void>;
  /** Discards the TCP state of the member's host, and leaves its interface down. */
  readonly reboot: (member: string) => Promise<void>;
  readonly close: () => void;
}

/** Creates the namespaces. Rejects with the system's error if that is not possible. */
export async function createNamespaceNetwork(names: readonly string[]): Promise<NamespaceNetwork> {
  const holders: ChildProcess[] = [];
  const createNamespace = async (command: readonly string[], script: string): Promise<number> => {
    const holder = await spawnHolder([...command, "sh", "-ec", `${script}\necho ready\nexec cat`]);
    holders.push(holder);
    return holder.pid!;
  };
  const close = (): void => {
    for (const holder of holders) holder.kill("SIGKILL");
  };
  try {
    const bridge = await createNamespace(
      ["unshare", "--map-root-user", "--net"],
      "ip link add hub address 02:00:00:00:00:fe type bridge\nip addr add 10.0.0.254/24 dev hub\nip link set hub up\nip link add island up type bridge",
    );
    return { ...(await createHosts(names, bridge, createNamespace)), close };
  } catch (error) {
    close();
    throw error;
  }
}

/**
 * Creates a namespace for each member and attaches it to the bridge.
 *
 * @param bridge - The PID of the process that holds the bridge's namespace.
 * @param createNamespace - Starts a process that holds a new namespace, and returns its PID.
 */
async function createHosts(
  names: readonly string[],
  bridge: number,
  createNamespace: (command: readonly string[], script: string) => Promise<number>,
): Promise<Omit<NamespaceNetwork, "close">> {
  const numberOf = (member: string): number => names.indexOf(member) + 1;
  const portOf = (member: string): string => `port${numberOf(member)}`;
  const addressOf = (member: string): string => `10.0.0.${numberOf(member)}`;
  const holderPids = new Map<string, number>();
  const pidOf = (member: string): number => {
    const pid = holderPids.get(member);
    if (pid === undefined) throw new Error(`unknown member "${member}"`);
    return pid;
  };
  /** Runs all commands in one shell, because spawning a process blocks the event loop. */
  const run = (lines: readonly string[]): Promise<void> =>
    runCommand([...nsenterPrefix(bridge), "sh", "-ec", lines.join("\n")]);
  const inNamespace = (member: string, line: string): string =>
    `nsenter --target ${pidOf(member)} --net ${line}`;
  const createHost = async (member: string, state: "up" | "down"): Promise<void> => {
    const holderPid = await createNamespace(
      [...nsenterPrefix(bridge), "unshare", "--net"],
      "ip link set lo up",
    );
    holderPids.set(member, holderPid);
    await run([
      `ip link add ${portOf(member)} type veth peer name eth0 netns ${holderPid}`,
      `ip link set ${portOf(member)} master hub up`,
      // The MAC address must survive a reboot, because peers cache it.
      inNamespace(member, `ip link set eth0 address 02:00:00:00:00:0${numberOf(member)}`),
      inNamespace(member, `ip addr add ${addressOf(member)}/24 dev eth0`),
      inNamespace(member, `ip link set eth0 ${state}`),
    ]);
  };
  await Promise.all(names.map((member) => createHost(member, "up")));
  return {
    addressOf,
    pidOf,
    commandOnBridge: (command) => [...nsenterPrefix(bridge), ...command],
    setInterfaceUp: (member, isUp) =>
      run([inNamespace(member, `ip link set eth0 ${isUp ? "up" : "down"}`)]),
    setAttached: (member, isAttached) =>
      run([`ip link set ${portOf(member)} ${isAttached ? "master hub" : "nomaster"}`]),
    setSplit: (members, isSplit) =>
      run(
        members.map(
          (member) => `ip link set ${portOf(member)} master ${isSplit ? "island" : "hub"}`,
        ),
      ),
    commandOn: (member, command) => [...nsenterPrefix(pidOf(member)), ...command],
    reboot: async (member) => {
      await run([`ip link del ${portOf(member)}`]);
      process.kill(pidOf(member), "SIGKILL");
      await createHost(member, "down");
    },
  };
}

/** Returns a command prefix that enters the namespaces of a process. */
const nsenterPrefix = (pid: number): readonly string[] => [
  "nsenter",
  "--target",
  String(pid),
  "--user",
  "--preserve-credentials",
  "--net",
];

/** Runs a command. If it fails, rejects with the first line of its standard error. */
const runCommand = ([program = "", ...args]: readonly string[]): Promise<void> =>
  new Promise((resolve, reject) => {
    execFile(program, args, (error, _out, stderr) =>
      error === null ? resolve() : reject(new Error(firstLineOf(stderr) || error.message)),
    );
  });

const firstLineOf = (text: string): string => text.trim().split("\n")[0] ?? "";

/** Starts a process that holds a namespace, and resolves once it has printed "ready". */
function spawnHolder([program = "", ...args]: readonly string[]): Promise<ChildProcess> {
  const holder = spawn(program, args, { stdio: ["pipe", "pipe", "pipe"] });
  let stderr = "";
  holder.stderr.on("data", (text: Buffer) => (stderr += text.toString()));
  return new Promise((resolve, reject) => {
    holder.stdout.once("data", () => resolve(holder));
    holder.on("error", () => reject(new Error(`${program} is not installed`)));
    holder.on("close", () => reject(new Error(firstLineOf(stderr))));
  });
}
