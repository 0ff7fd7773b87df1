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
import type { DrillMemberName, DrillNetwork } from "./network.ts";

/** Rejects, with the reason, where no namespaces can be made. */
export async function createNamespaceNetwork(): Promise<DrillNetwork> {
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
      "ip link add hub type bridge\nip link set hub up",
    );
    return { ...(await machinesAt(bridge, hold)), close };
  } catch (error) {
    close();
    throw error;
  }
}

/** A member, and the one with which it has no link; null: none with any. */
type Broken = readonly [DrillMemberName, DrillMemberName | null];

/** `bridge`: the process that holds the bridge's namespace; `hold` makes one more. */
async function machinesAt(
  bridge: number,
  hold: (command: readonly string[], script: string) => Promise<number>,
): Promise<Omit<DrillNetwork, "close">> {
  const machines = new Map<DrillMemberName, number>();
  /** All lines in one shell, as each process that starts holds the drill up. */
  const run = (lines: readonly string[]): Promise<void> =>
    ended([...entering(bridge), "sh", "-ec", lines.join("\n")]);
  const on = (member: DrillMemberName, line: string): string =>
    `nsenter --target ${machines.get(member)} --net ${line}`;
  const plug = async (member: DrillMemberName, state: "up" | "down"): Promise<void> => {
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
  await Promise.all(drillMemberNames.map((member) => plug(member, "up")));
  return {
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

const numberOf = (member: DrillMemberName): number => drillMemberNames.indexOf(member) + 1;
const portOf = (member: DrillMemberName): string => `port${numberOf(member)}`;
const addressOf = (member: DrillMemberName): string => `10.0.0.${numberOf(member)}`;
const urlOf = (member: DrillMemberName): string => `http://${addressOf(member)}:2380`;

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
