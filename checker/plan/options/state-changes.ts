/** Implements `--set`, which changes fields of the members in a scenario's initial state. */

import { maxBy, sortBy } from "es-toolkit";
import { produce, type Draft } from "immer";

import { scenarioHasMembershipChanges, type Scenario } from "#model/cluster/scenarios.ts";
import type { ScenarioFileMember } from "#traces/format/input-files.ts";
import { toScenarioFile } from "#traces/format/scenario-file.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { parseMemberNameOrNumber, parseScenarioDocument } from "./user-files.ts";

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
  const names = file.cluster!.map(({ name }) => name);
  const changes = texts.map((text) => parseChange(text, names));
  if (new Set(changes.map(({ member, field }) => `${member} ${field}`)).size < changes.length)
    throw new UsageError(`${where}: a field is set twice; expected one value for each.`);
  const edited = produce(file, ({ cluster }) => {
    for (const { member, field, value } of sortBy(changes, [({ field }) => fields.indexOf(field)]))
      setField(cluster![member - 1]!, field, value, cluster!);
  });
  const changed = parseScenarioDocument(edited, where);
  // A scenario may break a rule on purpose, as after a lost disk.
  const intended = [...listContradictions(parseScenarioDocument(file, where))];
  const contradiction = [...listContradictions(changed)].find((each) => !intended.includes(each));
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

function parseChange(text: string, names: readonly string[]) {
  const where = `--set ${text}`;
  const [, name, field = "", value = ""] = /^(.+)\.(\w+)=(.+)$/.exec(text) ?? [];
  if (name === undefined || !fields.includes(field))
    throw new UsageError(
      `${where}: expected MEMBER.FIELD=VALUE, as in ${names[1]}.term=151. The fields are ${fields.join(", ")}.`,
    );
  const member = parseMemberNameOrNumber(name, names, where);
  if (!["term", "index", "commit"].includes(field))
    return { member, field, value: value === "none" ? null : value };
  if (!/^\d+$/.test(value)) throw new UsageError(`${where}: expected a whole number after "=".`);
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

/** Yields the ways in which the members' states contradict each other. */
function* listContradictions(scenario: Scenario): Generator<string> {
  const cluster = scenario.cluster!;
  const voters = scenario.voters?.map((id) => cluster[id - 1]!) ?? cluster;
  // After a membership change in a log, an earlier majority may have had other members.
  const { steps, ...withoutPlans } = scenario;
  const lacksMajority = (test: (voter: (typeof voters)[number]) => boolean) =>
    !scenarioHasMembershipChanges(withoutPlans) && 2 * voters.filter(test).length <= voters.length;
  for (const member of cluster) {
    const { name, term, commit, lead } = member;
    const hasCommitted = (other: WithLog) => termAt(other, commit) === termAt(member, commit);
    if (lacksMajority(hasCommitted)) yield `${name} has committed entries that no majority has`;
    for (const other of [lead, member.vote].map((id) => cluster[id - 1]))
      if (other && other.term < term)
        yield `${name} supports ${other.name} in a term that ${other.name} has not reached`;
    for (const [i, leader] of cluster.entries()) {
      if (leader.role !== "leader") continue;
      const mayHaveVoted = (voter: typeof member) =>
        voter.term > leader.term || (voter.term === leader.term && [0, i + 1].includes(voter.vote));
      if (term === leader.term && ![0, i + 1].includes(lead)) yield `term ${term} has two leaders`;
      if (lacksMajority(mayHaveVoted)) yield `no majority can have elected ${leader.name}`;
      if (
        member.log.some((run) => run.term === leader.term && run.term !== termAt(leader, run.last))
      )
        yield `${name} has entries of term ${leader.term} that its leader, ${leader.name}, lacks`;
      if (term <= leader.term && !hasCommitted(leader))
        yield `the leader, ${leader.name}, lacks entries that ${name} has committed`;
    }
  }
}
