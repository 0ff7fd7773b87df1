/**
 * Drives a run with responses that the test dictates, so that a check can be tested without a library.
 * For example, this script has n2 vote for n1 and then forget its vote:
 *
 *     runScript([
 *       ["tick at 2", { term: 2, vote: 1, ...sends }],
 *       ["restart at 2", { vote: 0 }],
 *     ]);
 */

import type { ClusterSlot } from "#checker/real-code/protocol/pool.ts";
import type { AdapterResponse, Command, Hello } from "#checker/real-code/protocol/schema.ts";
import { Run } from "#checker/real-code/run/run.ts";
import type { StepOp } from "#checker/real-code/run/schedule.ts";

/** A command such as "propose 7 at 1", and the fields that change in that member's response. "deliver" delivers the last message. */
export type ScriptLine = readonly [command: string, changes?: Partial<AdapterResponse>];

/** Any message, which makes a member's term and vote known to others. */
export const sends = { sent: [{ to: 1, type: "Message", body: 0 }] };

const noEvents = { sent: [], acked: [], refused: [], unknown: [], reads: [], errors: [] };

/**
 * Members 1 to 3 are voters. There is a standby member if a command goes to member 4.
 *
 * @param drive - Takes further steps, which change nothing.
 * @param appliesWrites - If set, every response lists all proposed writes as applied.
 */
export async function runScript(
  script: readonly ScriptLine[],
  hello: Partial<Hello> = {},
  drive?: (run: Run) => Promise<void>,
  appliesWrites = false,
) {
  const commands: Command[] = [];
  const responses: Partial<AdapterResponse>[] = [];
  let changes: Partial<AdapterResponse> | undefined;
  const respond = (command: Command): string => {
    const { op, member } = command;
    commands.push(command);
    if (op === "reset") return "{}";
    responses[member] = {
      applied: [],
      leader: false,
      ...responses[member],
      ...noEvents,
      ...changes,
    };
    const applied = commands.filter(({ op }) => op === "propose").map(({ arg }) => arg);
    return JSON.stringify({ ...responses[member], ...(appliesWrites && { applied }) });
  };
  const slot = {
    ask: (batch: readonly Command[]) => Promise.resolve(batch.map(respond)),
    hideArguments: (text: string) => text,
  };

  const run = new Run(
    slot as unknown as ClusterSlot,
    { members: script.some(([command]) => command.includes("at 4")) ? 4 : 3, voters: 3, seed: 0 },
    {
      hello: { electionTicks: 2, network: "any", ops: [], ...hello },
      skip: [],
      livenessTimeouts: 10,
      budget: { left: Infinity },
    },
  );
  await run.execute(async () => {
    for (const line of script) {
      const [, op, arg = op === "tick" ? 1 : 0, member] = /^(\w+) (?:(\d+) )?at (\d)$/.exec(
        line[0],
      )!;
      changes = line[1];
      if (op === "deliver") await run.deliver(run.network.sent.at(-1)!, 0);
      else await run.takeNewStep(op as StepOp, Number(member), 0, Number(arg));
    }
    changes = undefined;
    await drive?.(run);
  });
  return { run, commands };
}
