/** Tests that in random executions, a member can have moved on by the time that its request is answered. */

import { countBy, range } from "es-toolkit";
import { expect, test } from "vitest";

import { Random } from "#checker/core/random.ts";
import { maybeTimeOutBeforeReply } from "#checker/model-check/methods/sampling/nemesis/deliveries.ts";
import { generateExecutions } from "#checker/model-check/methods/sampling/nemesis/moves.ts";
import { ModelNemesis } from "#checker/model-check/methods/sampling/nemesis/nemesis.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import type { ScheduleAction } from "#checker/model-check/methods/sampling/schedule.ts";
import type { Message, MessageType } from "#model/raft/message.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { buildMessage } from "#test/support/builders.ts";
import { askSample, buildEmptyCluster } from "#test/support/samples.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest } from "#test/support/suite.ts";

/** Describes each answer whose receiver has restarted or campaigned while it was in flight, as "MsgVoteResp restart". */
function listLateAnswers(runner: ScheduleRunner, schedule: readonly ScheduleAction[]): string[] {
  const late: string[] = [];
  const inFlight = new Map<string, Message & { missed: Set<string> }>();
  let state = runner.initial;
  for (const action of schedule) {
    if (action.kind === "deliver") {
      const key = JSON.stringify(action.message);
      for (const event of inFlight.get(key)?.missed ?? [])
        late.push(`${action.message.type} ${event}`);
      inFlight.delete(key);
    }

    state = runner.run([action], state);
    const request = state.lastSent.find(({ type }) => type === "MsgPreVote" || type === "MsgVote");
    const event = action.kind === "restart" ? action.kind : request?.type;
    for (const { to, missed } of inFlight.values())
      if (event !== undefined && to === action.member) missed.add(event);
    for (const sent of state.lastSent)
      inFlight.set(JSON.stringify(sent), { ...sent, missed: new Set() });
  }
  return late;
}

extendedTest("answers often arrive after their receiver's restart or next campaign", (context) => {
  const { setup, scope } = askSample("etcd-3.6", [], { seed: getTestSeed(context) });
  const executions = generateExecutions({ ...scope, setup }, stepNodeUnfrozen);
  const late = range(300).flatMap(() => {
    const { runner, states } = executions.next().value;
    return listLateAnswers(runner, states.at(-1)!.schedule);
  });
  const counts = countBy(late, (each) => each);

  // Chance alone gives about 30 votes after a new round of pre-votes, and 7 after a restart.
  for (const answer of ["MsgPreVoteResp", "MsgVoteResp"]) {
    expect(counts[`${answer} MsgPreVote`]).toBeGreaterThan(70);
    expect(counts[`${answer} restart`]).toBeGreaterThan(15);
  }
  for (const answer of ["MsgPreVoteResp", "MsgVoteResp", "MsgAppResp", "MsgHeartbeatResp"])
    for (const event of ["MsgPreVote", "MsgVote"]) expect(late).toContain(`${answer} ${event}`);
});

test.for(["MsgPreVoteResp", "MsgVoteResp", "MsgReadIndexResp", "MsgOfAModule"])(
  "a member may time out or restart just before a %s arrives",
  (type, context) => {
    const runner = new ScheduleRunner(
      { setup: buildEmptyCluster("etcd-3.6"), draw: 0 },
      stepNodeUnfrozen,
      [],
    );
    const random = new Random(getTestSeed(context));
    const firstActions = range(2000).map(() => {
      const nemesis = new ModelNemesis(runner, random);
      maybeTimeOutBeforeReply(nemesis, buildMessage(type as MessageType));
      return nemesis.execution.schedule[0]?.kind;
    });
    expect(new Set(firstActions)).toEqual(new Set([undefined, "timeout", "restart"]));
  },
);
