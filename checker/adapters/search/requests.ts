/** The moves that are one request, or one fault, at one member. */

import type { Nemesis } from "./nemesis.ts";
import { isRequest, type RequestName } from "./profile.ts";

/** The largest burst fills a window of unanswered appends. */
const writesPerRequest = [1, 1, 1, 1, 1, 1, 2, 2, 2, 4, 4, 10];

export async function request(nemesis: Nemesis, name: RequestName, member: number): Promise<void> {
  const { run, random } = nemesis;
  switch (name) {
    case "propose":
      for (let left = random.pick(writesPerRequest); left > 0; left -= 1)
        await nemesis.act("propose", member, run.nextRequest);
      return;
    case "read":
      return nemesis.act("read", member, run.nextRequest);
    case "tick":
      return nemesis.act("tick", member, 1 + random.drawInteger(nemesis.electionTicks));
    case "transfer":
      return nemesis.act("transfer", member, random.pick(run.members));
    case "stall":
      return nemesis.act(run.stalled.has(member) ? "sync" : "stall", member);
    case "add":
    case "remove":
      // One change at a time is safe, so the library must refuse or postpone a second one.
      for (let left = random.pick([1, 2, 2]); left > 0; left -= 1)
        await changeMembers(nemesis, name, member);
      return;
    case "timeout":
    case "restart":
    case "compact":
      return nemesis.act(name, member);
  }
}

/** One of the first voters always stays. A removed member returns only if the adapter lists "rejoin". */
async function changeMembers(
  nemesis: Nemesis,
  op: "add" | "remove",
  member: number,
): Promise<void> {
  const { run, random, may } = nemesis;
  const voters = run.votersOf(member);
  const isFirstVoter = (id: number): boolean => id <= run.setup.voters;
  const mayJoin = (id: number): boolean =>
    run.removed.has(id) ? may("rejoin") : !isFirstVoter(id);
  const staying = run.members.filter((id) => isFirstVoter(id) && !run.removed.has(id));

  const possible =
    op === "add"
      ? run.members.filter((id) => !voters.includes(id) && mayJoin(id))
      : voters.filter((id) => staying.some((other) => other !== id));
  const last = run.steps.at(-1);
  const fresh = possible.filter((id) => last?.op !== op || last.arg !== id);
  if (fresh.length > 0) await nemesis.act(op, member, random.pick(fresh));
}

/** Draws a write or one of these requests, each as likely as in the run's profile. */
export const drawRequest = (
  { random, profile }: Nemesis,
  others: readonly RequestName[],
): RequestName =>
  random.pick(
    profile.moves.filter(isRequest).filter((name) => name === "propose" || others.includes(name)),
  );
