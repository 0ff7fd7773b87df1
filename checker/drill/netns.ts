/**
 * Members on machines of their own: network namespaces, each with a cable to one bridge. An interface goes
 * down and a machine reboots for real, so TCP sees what it would see then. Linux lets any user do so, unless
 * the kernel or a container forbids it.
 *
 * A namespace lives as long as the process that holds it. That process ends when its input does, so nothing
 * is left of a drill, however it ends.
 */

import { execFile, spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";

import { drillMemberNames } from "./network.ts";
import type { DrillNetwork } from "./network.ts";

/** A network of namespaces, which also supports any member names and overlapping partitions. */
export interface NamespaceNetwork extends DrillNetwork {
  readonly addressOf: (member: string) => string;
  readonly commandOn: (member: string, command: readonly string[]) => readonly string[];
  /** Wraps `command` so that it runs on the bridge, from where it reaches every connected member. */
  readonly commandOnBridge: (command: readonly string[]) => readonly string[];
  /** While its interface is down, a member gets "network is unreachable". */
  readonly setInterfaceUp: (member: string, isUp: boolean) => Promise<void>;
  /** While a member is detached from the bridge, its packets are dropped silently. */
  readonly setAttached: (member: string, isAttached: boolean) => Promise<void>;
}

/** Rejects, with the reason, where no namespaces can be made. */
export async function createNamespaceNetwork(
  names: readonly string[] = drillMemberNames,
): Promise<NamespaceNetwork> {
  const held: ChildProcess[] = [];
  const hold = async (command: readonly string[], script: string): Promise<number> => {
    const holder = await holding([...command, "sh", "-ec", `${script}\necho ready\nexec cat`]);
    held.push(holder);
    return holder.pid ?? 0;
  };
  const close = (): void => {
    for (const holder of held) holder.kill("SIGKILL");
  };
  try {
    const bridge = await hold(
      ["unshare", "--map-root-user", "--net"],
      "ip link add hub address 02:00:00:00:00:fe type bridge\nip addr add 10.0.0.254/24 dev hub\nip link set hub up",
    );
    return { ...(await machinesAt(names, bridge, hold)), close };
  } catch (error) {
    close();
    throw error;
  }
}

/** A member, and the one with which it has no link; null: none with any. */
type Broken = readonly [string, string | null];

/** `bridge`: the process that holds the bridge's namespace; `hold` makes one more. */
async function machinesAt(
  names: readonly string[],
  bridge: number,
  hold: (command: readonly string[], script: string) => Promise<number>,
): Promise<Omit<NamespaceNetwork, "close">> {
  const numberOf = (member: string): number => names.indexOf(member) + 1;
  const portOf = (member: string): string => `port${numberOf(member)}`;
  const addressOf = (member: string): string => `10.0.0.${numberOf(member)}`;
  const urlOf = (member: string): string => `http://${addressOf(member)}:2380`;
  const machines = new Map<string, number>();
  /** All lines in one shell, as each process that starts holds the drill up. */
  const run = (lines: readonly string[]): Promise<void> =>
    ended([...entering(bridge), "sh", "-ec", lines.join("\n")]);
  const on = (member: string, line: string): string =>
    `nsenter --target ${machines.get(member)} --net ${line}`;
  const plug = async (member: string, state: "up" | "down"): Promise<void> => {
    const machine = await hold([...entering(bridge), "unshare", "--net"], "ip link set lo up");
    machines.set(member, machine);
    await run([
      `ip link add ${portOf(member)} type veth peer name eth0 netns ${machine}`,
      `ip link set ${portOf(member)} master hub up`,
      // The address stays over a reboot, as peers remember whose it is.
      on(member, `ip link set eth0 address 02:00:00:00:00:0${numberOf(member)}`),
      on(member, `ip addr add ${addressOf(member)}/24 dev eth0`),
      on(member, `ip link set eth0 ${state}`),
    ]);
  };
  /** An interface goes down, or the bridge passes nothing between two ports that are isolated. */
  const setLinks = ([member, other]: Broken, isUp: boolean): Promise<void> =>
    run(
      other === null
        ? [on(member, `ip link set eth0 ${isUp ? "up" : "down"}`)]
        : [member, other].map(
            (one) => `bridge link set dev ${portOf(one)} isolated ${isUp ? "off" : "on"}`,
          ),
    );
  let broken: Broken | null = null;
  await Promise.all(names.map((member) => plug(member, "up")));
  return {
    addressOf,
    commandOnBridge: (command) => [...entering(bridge), ...command],
    setInterfaceUp: (member, isUp) => setLinks([member, null], isUp),
    setAttached: (member, isAttached) =>
      run([`ip link set ${portOf(member)} ${isAttached ? "master hub" : "nomaster"}`]),
    urlsOf: (member) => ({ listen: urlOf(member), peer: urlOf(member) }),
    commandOn: (member, command) => [...entering(machines.get(member) ?? 0), ...command],
    breakLinks: async (member, other) => setLinks((broken = [member, other]), false),
    heal: async () => {
      if (broken !== null) await setLinks(broken, true);
      broken = null;
    },
    reboot: async (member) => {
      await run([`ip link del ${portOf(member)}`]);
      process.kill(machines.get(member) ?? 0, "SIGKILL");
      await plug(member, "down");
    },
  };
}

/** Runs the command that follows in the namespaces of a process. */
const entering = (pid: number): readonly string[] => [
  "nsenter",
  "--target",
  String(pid),
  "--user",
  "--preserve-credentials",
  "--net",
];

/** Runs a command to its end; rejects with what it says if it fails. */
const ended = ([program = "", ...args]: readonly string[]): Promise<void> =>
  new Promise((done, failed) => {
    execFile(program, args, (error, _out, said) =>
      error === null ? done() : failed(new Error(firstLineOf(said) || error.message)),
    );
  });

const firstLineOf = (text: string): string => text.trim().split("\n")[0] ?? "";

/** Starts a process that says "ready", and then waits for the end of its input. */
function holding([program = "", ...args]: readonly string[]): Promise<ChildProcess> {
  const holder = spawn(program, args, { stdio: ["pipe", "pipe", "pipe"] });
  let said = "";
  holder.stderr.on("data", (text: Buffer) => (said += text.toString()));
  return new Promise((ready, failed) => {
    holder.stdout.once("data", () => ready(holder));
    holder.on("error", () => failed(new Error(`${program} is not installed`)));
    holder.on("close", () => failed(new Error(firstLineOf(said))));
  });
}
