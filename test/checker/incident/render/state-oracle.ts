/**
 * Compares the states on a page of logs with the lines on that page. It reads the text of the lines
 * by itself, and shares no code with the parser.
 */

import type { LogHistory } from "#traces/logs/history/history.ts";
import type { PartialMemberState } from "#traces/format/election-events.ts";
import type { ExecutionTimeline } from "#traces/render/timeline.ts";

type Facts = Pick<PartialMemberState, "term" | "role" | "lead" | "vote">;

/** Adds what a line says about its writer to what the earlier lines of its step have said. */
function readLine(earlier: Facts, text: string): Facts {
  const find = (pattern: RegExp) => pattern.exec(text)?.[1];
  const self = find(/^(?:raft\.node: )?(\w+)/)!;
  // The line after this one tells the new state.
  if (text.includes("with higher term")) return {};
  const term = find(/ at term (\d+)/) ?? find(/^(?:\w+ \[term:?|newRaft .*?, term:) (\d+)/);
  const facts: { -readonly [Field in keyof Facts]: Facts[Field] } =
    term === undefined || Number(term) === earlier.term ? { ...earlier } : { term: Number(term) };
  const vote = find(/cast MsgVote for (\w+)/) ?? find(/, vote: (\w+)\]/);
  if (vote !== undefined) facts.vote = vote === "0" ? null : vote;
  const lead = find(/(?:elected leader|changed leader from \w+ to) (\w+)/);
  if (lead !== undefined) return { ...facts, lead, role: lead === self ? "leader" : "follower" };
  if (/lost leader|no leader at/.test(text)) return { ...facts, lead: null };
  if (/became candidate/.test(text)) return { ...facts, role: "candidate", vote: self, lead: null };
  if (/became pre-candidate/.test(text)) return { ...facts, role: "preCandidate" };
  if (/became leader/.test(text)) return { ...facts, role: "leader", vote: self, lead: self };
  if (!/became follower|stepped down/.test(text)) return facts;
  delete facts.lead;
  return { ...facts, role: "follower" };
}

/** Returns a description of each state that the lines contradict, and the number of compared facts. */
export function compareStatesWithLines(
  { steps }: ExecutionTimeline,
  { members, absent }: LogHistory,
) {
  const nameOf = <Value>(value: Value) =>
    [...members, ...absent].find(({ id }) => id === value)?.name ?? value;
  const errors: string[] = [];
  let compared = 0;
  /** The latest term and vote that each member's lines have stated. */
  const latest = new Map<string, Facts>();
  /** The terms in which a line has named a member as the leader, as "TERM NAME". */
  const led = new Set<string>();
  for (const { index, member, lines, before, after } of steps) {
    const expect = (name: string, field: string, shown: unknown, logged: unknown): void => {
      compared += 1;
      if (shown === logged) return;
      const { file, line } = lines[0]!.location!;
      errors.push(`${file}:${line}: ${field} of ${name}: ${String(shown)}, not ${String(logged)}`);
    };
    const [old, state] = [before.get(member)!, after.get(member)!];
    const text = lines.map((line) => line.text).join("\n");

    const facts = lines.reduce<Facts>((known, line) => readLine(known, line.text), {});
    for (const [field, value] of Object.entries(facts))
      expect(member, field, state[field as keyof Facts], nameOf(value));
    for (const [, lead, term] of text.matchAll(
      /(?:elected leader|from \w+ to) (\w+) at term (\d+)/g,
    ))
      led.add(`${term} ${nameOf(lead)}`);
    const isSameTerm = (facts.term ?? state.term) === latest.get(member)?.term;
    const adopted = /with higher term.*\n.*became follower/.test(text) && { vote: null };
    latest.set(member, { ...(isSameTerm && latest.get(member)), ...adopted, ...facts });

    // A last entry or a commit index that stayed on the page must not have gone out of date.
    const [, logTerm, last] =
      /^\w+ \[logterm: (\d+), index: (\d+)(?:, vote|\] sent)/m.exec(text) ?? [];
    for (const shown of [old, state].filter(({ index }) => last && index !== undefined))
      expect(member, "last entry", `${shown.logTerm} ${shown.index}`, `${logTerm} ${last}`);
    if (state.lead) expect(member, "log under a leader", state.commit ?? state.index, undefined);
    if (/lease is not expired/.test(text)) expect(member, "no leader", state.lead === null, false);

    const next = steps.find((step) => step.index > index && step.member === member);
    if (next === undefined && /shutting down/.test(text)) expect(member, "up", state.up, false);
    if (state.up === false && next !== undefined)
      expect(member, "down", /MsgVote|election|elected/.test(next.lines[0]!.text), false);

    for (const [name, { term, role, lead, vote }] of after) {
      const own = latest.get(name) ?? {};
      if (role === "leader" || role === "candidate") expect(name, "own vote", vote, name);
      // A former candidate or leader keeps its own vote, even if the line of its campaign is missing.
      else if (vote !== undefined && (vote !== name || own.vote !== undefined))
        expect(name, "vote", vote, nameOf(own.vote));
      if (lead !== undefined) expect(name, "leads", role === "leader", lead === name);
      if (own.term !== undefined && !led.has(`${term} ${name}`))
        expect(name, "term", term, own.term);
    }
  }
  return { errors, compared };
}
