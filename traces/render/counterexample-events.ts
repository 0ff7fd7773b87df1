/**
 * Words the events in the table of a counterexample. Elections and replication are read from states
 * and messages, because a module can change those without changing the log lines of its base.
 */

import { groupBy, uniq, without } from "es-toolkit";

import type { TraceStep } from "../format/documents.ts";
import type { TraceMessage } from "../format/model-schema.ts";
import { describeTraceAction, summarizeTimelineEvents } from "./summarize.ts";
import type { TimelineStep } from "./timeline.ts";
import { formatMessageFields, formatValue } from "./values.ts";

/** A step of a timeline that was built from a trace. */
export type TracedStep = TimelineStep & { readonly traceStep: TraceStep };

export const receivedMessageOf = ({ traceStep: { action } }: TracedStep) =>
  action.kind === "deliver" || action.kind === "duplicate" ? action.message : undefined;

export const isVoteRequest = (message?: TraceMessage): boolean =>
  message?.type === "MsgVote" || message?.type === "MsgPreVote";

const statesOf = ({ member, before, after }: TracedStep) =>
  [before.get(member)!, after.get(member)!] as const;

/** Returns the candidate whose campaign a step begins or continues, unless it deposes a leader. */
export function findCandidate(step: TracedStep): string | undefined {
  const message = receivedMessageOf(step);
  const [before, after] = statesOf(step);
  if (before.role === "leader" && after.role !== "leader") return undefined;
  if (isVoteRequest(message)) return message?.from;
  const isResponse = message?.type === "MsgVoteResp" || message?.type === "MsgPreVoteResp";
  const isTimeout = "fires" in step.traceStep.action && step.traceStep.sent.some(isVoteRequest);
  return isResponse || isTimeout ? step.member : undefined;
}

/** Describes consecutive steps of one campaign by the furthest phase that they reach. */
export function describeCampaign(steps: readonly TracedStep[], candidate: string): string {
  const outcomes = steps.map(describeRoleChange);
  const last = outcomes.findLastIndex((outcome) => outcome !== null);
  const requests = steps.slice(last + 1).filter((step) => isVoteRequest(receivedMessageOf(step)));
  const responses = Object.entries(groupBy(requests, describeResponse)).map(([response, group]) => {
    const request = receivedMessageOf(group[0]!)!.type === "MsgVote" ? "vote" : "pre-vote";
    const subject = last === -1 ? `${request} for ${candidate} ` : "";
    const voters = uniq(group.map(({ member }) => member)).join(", ");
    return subject + response.replace("by", () => `by ${voters}`);
  });
  const clauses = last === -1 ? responses : [`${candidate} ${outcomes[last]}`, ...responses];
  return clauses.join("; ") || describeStep(steps.at(-1)!);
}

function describeResponse({ traceStep: { sent }, events }: TracedStep): string {
  const response = sent.find(({ type }) => type === "MsgVoteResp" || type === "MsgPreVoteResp");
  const logged = events.find((event) => "candidate" in event);
  if (response?.reject) return logged?.hasStaleLog ? "rejected by (stale log)" : "rejected by";
  if (response !== undefined) return "granted by";
  if (logged?.kind === "ignoredInLease") return "ignored by (lease)";
  return logged?.kind === "ignoredLowerTerm" ? "ignored by (old term)" : "ignored by";
}

/** Returns a verb phrase if the member begins or wins a campaign, or stops leading. */
function describeRoleChange(step: TracedStep): string | null {
  const [before, after] = statesOf(step);
  if (before.role !== "leader" && after.role === "leader")
    return `is elected by ${listSupporters(step) || "its own vote"}`;
  const request = step.traceStep.sent.find(isVoteRequest);
  if (request?.type === "MsgPreVote") return "requests pre-votes";
  if (request !== undefined) {
    const supporters = receivedMessageOf(step)?.type === "MsgPreVoteResp" && listSupporters(step);
    return supporters ? `campaigns (pre-vote: ${supporters})` : "campaigns";
  }
  if (before.role !== "leader" || after.role === "leader" || !after.up) return null;
  if (step.events.some(({ kind }) => kind === "lostQuorum")) return "steps down (CheckQuorum)";
  return "steps down";
}

/** Names the other members that have granted a candidate's requests by the end of a step. */
function listSupporters(step: TracedStep): string {
  const [{ votes }] = statesOf(step);
  const message = receivedMessageOf(step);
  const voters = votes!.filter(({ granted }) => granted).map(({ from }) => from);
  if (message?.type.endsWith("VoteResp") && !message.reject) voters.push(message.from);
  return without(uniq(voters), step.member).join(", ");
}

/** Describes the input of one step and its effects. */
export function describeStep(step: TracedStep): string {
  const { member, events, traceStep } = step;
  const [before, after] = statesOf(step);
  const message = receivedMessageOf(step);
  const isMisled = events.some(({ kind }) => kind === "falseLead");
  if (message && before.role === "leader" && after.term! > before.term!) {
    const cause = message.type.endsWith("Resp") ? "reply" : nameMessage(message);
    return `${message.from}'s ${cause} deposes ${member}${isMisled ? ", which wrongly follows it" : ""}`;
  }
  const isProposal = ["propose", "change"].includes(traceStep.action.kind);
  const effects = [
    isProposal && after.index === before.index && traceStep.sent.length === 0 && "drops it",
    describeRoleChange(step),
    isMisled && "wrongly follows it",
    traceStep.sent.some(({ reject }) => reject) && "rejects it",
    after.role === "leader" && after.commit! > before.commit! && `commits ${after.commit}`,
    traceStep.sent.some(({ type }) => type === "MsgSnap") && "sends a snapshot",
    after.panic !== before.panic && "panics",
  ];
  return [describeInput(step), ...effects.filter(Boolean)].join(", ");
}

function describeInput(step: TracedStep): string {
  const { member, traceStep, events } = step;
  const [event] = events.filter(({ kind }) => kind !== "violated" && kind !== "panicked");
  const message = receivedMessageOf(step);
  if (event?.kind === "read") return `${member} ${event.text}`;
  if (message !== undefined) return `${member} gets ${message.from}'s ${nameMessage(message)}`;
  if ("fires" in traceStep.action) return `${member} ticks`;
  if (traceStep.action.kind === "restart" && traceStep.timeMs === null) return `${member} restarts`;
  if (traceStep.action.kind === "propose") return `${member} gets a write`;
  if (event !== undefined) return summarizeTimelineEvents([event]).slice(0, -1);
  return describeTraceAction(traceStep, statesOf(step)[1]);
}

/** Describes what a step may have depended on, beyond what its row and the columns show. */
export function describeCircumstances(step: TracedStep): string {
  const [{ role, lead, vote, electionElapsed, own, applied, isApplyPaused }] = statesOf(step);
  const message = receivedMessageOf(step);
  const facts = [
    message && `on ${message.type} ${formatValue(formatMessageFields(message))}`,
    message && role === "follower" && `lead was ${lead ?? "none"}`,
    isVoteRequest(message) && vote && `vote was ${vote}`,
    "fires" in step.traceStep.action && `on tick ${electionElapsed! + 1} of its election timer`,
    isApplyPaused && `applied index was ${applied}`,
    own && `own state was ${formatValue(own)}`,
  ];
  return facts.filter(Boolean).join("; ");
}

function nameMessage({ type, index = 0, entries = [], reject }: TraceMessage): string {
  if (reject) return "rejection";
  const last = entries.at(-1)?.last ?? index;
  const range = last === index + 1 ? `entry ${last}` : `entries ${index + 1}-${last}`;
  const names: Partial<Record<TraceMessage["type"], string>> = {
    MsgApp: last === index ? "empty append" : range,
    MsgAppResp: `ack of ${index}`,
    MsgSnap: `snapshot at ${index}`,
    MsgHeartbeat: "heartbeat",
    MsgHeartbeatResp: "heartbeat ack",
    MsgVote: "vote request",
    MsgVoteResp: "vote",
    MsgPreVoteResp: "pre-vote",
  };
  return names[type] ?? type;
}
