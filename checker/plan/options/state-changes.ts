/** Implements `--set`, which changes fields of the members in a scenario's initial state. */

import { compact, maxBy, sortBy } from "es-toolkit";
import { produce, type Draft } from "immer";

import type { InitialMemberSpec, Scenario } from "#model/cluster/scenarios.ts";
import type { ScenarioFileMember } from "#traces/format/input-files.ts";
import { toScenarioFile } from "#traces/format/scenario-file.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { parseMemberNameOrNumber } from "./member-references.ts";
import { parseScenarioDocument } from "./scenario-files.ts";

type Member = Draft<ScenarioFileMember>;

/** The fields in the order in which they are set. Each adjusts those that follow it, to fit its value. */
const fields = ["term", "index", "commit", "condition", "role", "vote", "lead"];

/**
 * Returns the fields of a scenario that differ after some changes, such as "mn-1.term=151".
 *
 * @throws UsageError if a change is malformed, or Raft cannot reach the resulting state.
 */
export function changeInitialState(scenario: Scenario, texts: readonly string[]) {
  const where = `--set ${texts.join()}`;
  const file = toScenarioFile(scenario);
  const changes = texts.map((text) => parseChange(text, file.cluster!));
  if (new Set(changes.map(({ member, field }) => `${member} ${field}`)).size < changes.length)
    throw new UsageError(`${where}: a field is set twice; expected one value for each.`);
  const edited = produce(file, ({ cluster }) => {
    for (const { member, field, value } of sortBy(changes, [({ field }) => fields.indexOf(field)]))
      setField(cluster![member - 1]!, field, value, cluster!);
  });
  const changed = parseScenarioDocument(edited, where);
  // A scenario may break a rule on purpose, as after a lost disk.
  const commit = Math.max(...file.cluster!.map((member) => member.commit!));
  const intended = [...listContradictions(parseScenarioDocument(file, where), commit)];
  const contradiction = [...listContradictions(changed, commit)].find(
    (each) => !intended.includes(each),
  );
  if (contradiction !== undefined)
    throw new UsageError(
      `${where}: Raft cannot reach this state, because ${contradiction}. To check it anyway, describe it in a scenario file.`,
    );
  return {
    ...pickDefined(changed, ["cluster", "term", "voters", "learners"]),
    name: `${scenario.name} with ${texts.join()}`.slice(0, 200),
    description: `${scenario.name}, changed by --set.`,
  };
}

function parseChange(text: string, cluster: readonly ScenarioFileMember[]) {
  const names = cluster.map(({ name }) => name);
  const state = cluster.map(
    (each) => `  ${each.name}.term=${each.term} ${each.name}.index=${lastIndexOf(each)}`,
  );
  const where = `--set ${text}`;
  const [, name, field = "", value = ""] = /^(.+)\.(\w+)=(.+)$/.exec(text) ?? [];
  if (name === undefined || !fields.includes(field))
    throw new UsageError(
      `${where}: expected MEMBER.FIELD=VALUE, as in ${names[1]}.term=151. The fields are ${fields.join(", ")}.`,
      "A setting takes an option instead, such as --no-pre-vote or --election-timeout 1s.",
      "The scenario has these terms and last log indexes:",
      ...state,
    );
  const member = parseMemberNameOrNumber(name, names, where);
  if (!["term", "index", "commit"].includes(field))
    return { member, field, value: value === "none" ? null : value };
  if (!/^\d+$/.test(value))
    throw new UsageError(`${where}: expected a whole number, as in`, ...state);
  return { member, field, value: Number(value) };
}

function setField(member: Member, field: string, value: unknown, cluster: readonly Member[]): void {
  if (field === "index") return setLastIndex(member, value as number, cluster);
  if (Reflect.get(member, field) === value) return;
  Object.assign(member, { [field]: value });
  if (field === "commit") limitToCommit(member);
  if (!["term", "condition", "role"].includes(field)) return;
  // Without these fields, a member follows the leader of its term, and only a leader has voted.
  delete member.lead;
  if (value === "leader" || (field === "term" && member.vote !== member.name)) delete member.vote;
  if (value === "down" || value === "restarted") member.role = "follower";
  if (member.role !== "leader") delete member.progress;
}

type WithLog = { readonly log: readonly { readonly term: number; readonly last: number }[] };

const lastIndexOf = ({ log }: WithLog): number => log.at(-1)?.last ?? 0;
const lastTermOf = ({ log }: WithLog): number => log.at(-1)?.term ?? 0;
const termAt = ({ log }: WithLog, index: number) =>
  index === 0 ? 0 : log.find(({ last }) => last >= index)?.term;

/** Cuts a log short, or extends it as the longest log that begins with it does. */
function setLastIndex(member: Member, index: number, cluster: readonly Member[]): void {
  const end = lastIndexOf(member);
  const { log } = maxBy(
    cluster.filter((other) => termAt(other, end) === termAt(member, end)),
    lastIndexOf,
  )!;
  const term = termAt({ log }, index) ?? log.at(-1)?.term ?? member.term;
  member.log = log.filter(({ last }) => last <= index);
  if (lastIndexOf(member) < index) member.log.push({ term, last: index });
  member.commit = Math.min(member.commit!, index);
  limitToCommit(member);
}

function limitToCommit(member: Member): void {
  for (const field of ["applied", "compacted"] as const)
    if (member[field] !== undefined) member[field] = Math.min(member[field], member.commit!);
}

/**
 * Yields the ways in which the members' states contradict each other. These tests are necessary for a
 * reachable state, but not sufficient.
 *
 * @param knownCommit - The highest commit index before the changes.
 */
function* listContradictions(scenario: Scenario, knownCommit: number): Generator<string> {
  const cluster = scenario.cluster!;
  const voters = scenario.voters?.map((id) => cluster[id - 1]!) ?? cluster;
  const lacksMajority = (test: (voter: InitialMemberSpec) => boolean) =>
    2 * voters.filter(test).length <= voters.length;
  const isAhead = (a: WithLog, b: WithLog) =>
    (lastTermOf(a) - lastTermOf(b) || lastIndexOf(a) - lastIndexOf(b)) > 0;
  for (const member of cluster) {
    const { name, term, commit, lead } = member;
    const commitTerm = termAt(member, commit)!;
    const hasCommitted = (other: WithLog) => termAt(other, commit) === commitTerm;
    if (lacksMajority(hasCommitted)) yield `${name} has committed entries that no majority has`;
    // As in Figure 8 of the Raft paper, an entry on a majority can still be overwritten.
    const rival = cluster.find(
      (other) => !hasCommitted(other) && !lacksMajority((voter) => !isAhead(voter, other)),
    );
    if (rival && commit > knownCommit)
      yield `${rival.name} could be elected without the entries that ${name} has committed`;
    const [followed, candidate] = [cluster[lead - 1], cluster[member.vote - 1]];
    for (const other of compact([followed, candidate]))
      if (other.term < term)
        yield `${name} supports ${other.name} in a term that ${other.name} has not reached`;
    if (candidate?.term === term && lastTermOf(member) < term && isAhead(member, candidate))
      yield `${name} has voted for ${candidate.name}, whose log is behind its own`;
    if (followed && cluster.some((other) => other.term === term && ![0, lead].includes(other.lead)))
      yield `term ${term} has two leaders`;
    if (
      followed &&
      lacksMajority((voter) => voter.term > term || (voter.term === term && voter.vote === lead))
    )
      yield `no majority has voted for ${followed.name} in term ${term}`;
    for (const leader of cluster.filter(({ role }) => role === "leader")) {
      if (
        member.log.some((run) => run.term === leader.term && run.term !== termAt(leader, run.last))
      )
        yield `${name} has entries of term ${leader.term} that its leader, ${leader.name}, lacks`;
      if (term > leader.term) continue;
      if (!hasCommitted(leader))
        yield `the leader, ${leader.name}, lacks entries that ${name} has committed`;
      if (commitTerm === leader.term && commit > leader.commit)
        yield `${name} has committed more than its leader, ${leader.name}`;
    }
  }
}
