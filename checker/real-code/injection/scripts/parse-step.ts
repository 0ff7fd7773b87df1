/**
 * Defines the grammar of one step of a script, such as `read at 1 &`.
 *
 * Users keep scripts in their repositories, so every later release must read them in the same way.
 * Add verbs and optional words freely, but never change or remove one. The archived script in
 * test/checker/real-code/script-archive uses every form.
 */

import type { JobKind } from "#checker/real-code/protocol/schema.ts";
import type { SearchFeature } from "#checker/real-code/random/features.ts";
import { formatList } from "#traces/util/format.ts";
import { suggestSimilarNames } from "#traces/util/suggest.ts";
import { memberEvents, type Instruction, type ScriptMember } from "./scenario.ts";
import type { WordReader } from "./word-reader.ts";

type Verb = Exclude<Instruction["verb"], "race">;

const maxTicks = 1000;
const jobKinds: readonly JobKind[] = ["write", "snapshot", "apply"];

/** The words that may follow each verb. Error messages quote these. */
const usages: Readonly<Record<Verb, string>> = {
  elect: "MEMBER [with MEMBER...] [&]",
  campaign: "MEMBER",
  timeout: "MEMBER",
  write: "[at MEMBER] [&]",
  read: "[at MEMBER] [&]",
  compact: "[at MEMBER] [&]",
  transfer: "MEMBER [at MEMBER] [&]",
  add: "MEMBER [at MEMBER] [&]",
  addLearner: "MEMBER [at MEMBER] [&]",
  demote: "MEMBER [at MEMBER] [&]",
  remove: "MEMBER [at MEMBER] [&]",
  restart: "MEMBER|*",
  crash: "MEMBER|*",
  tornRestart: "MEMBER|*",
  cut: "MEMBER|FROM>TO",
  hold: "MEMBER|FROM>TO",
  heal: "[MEMBER|FROM>TO]",
  deliver: "[FROM>TO [oldest|newest]]",
  stall: "MEMBER [write|snapshot|apply]",
  finish: "MEMBER [write|snapshot|apply]",
  fail: "MEMBER [write|snapshot|apply]",
  sync: "[MEMBER]",
  tick: "COUNT [at MEMBER]",
  until: "MEMBER EVENT",
  settle: "",
};
const verbs = Object.keys(usages) as Verb[];

/** Words that a new user is likely to try, and that are not close to our verb in spelling. */
const synonyms = new Map<string, Verb>([
  ["propose", "write"],
  ["partition", "cut"],
  ["isolate", "cut"],
  ["drop", "cut"],
  ["delay", "hold"],
  ["pause", "hold"],
  ["reboot", "restart"],
  ["kill", "crash"],
  ["snapshot", "compact"],
  ["promote", "add"],
  ["wait", "until"],
  ["stabilize", "settle"],
]);

/** @throws UsageError if the remaining words are not exactly one step. */
export function parseInstruction(words: WordReader): Instruction {
  const verb = verbs.find((each) => words.accept(each)) ?? rejectUnknownVerb(words);
  words.usage = `${verb} ${usages[verb]}`.trim();
  const instruction = parseArguments(verb, words);
  words.expectEnd();
  words.usage = undefined;
  return instruction;
}

function parseArguments(verb: Verb, words: WordReader): Instruction {
  const readAt = (): ScriptMember | null => (words.accept("at") ? words.readMember() : null);
  const readWaits = (): boolean => !words.accept("&");

  switch (verb) {
    case "elect":
      return { verb, member: words.readMember(), voters: readVoters(words), waits: readWaits() };
    case "write":
    case "read":
    case "compact":
      return { verb, at: readAt() ?? "leader", waits: readWaits() };
    case "transfer":
    case "add":
    case "addLearner":
    case "demote":
    case "remove":
      return { verb, target: words.readMember(), at: readAt() ?? "leader", waits: readWaits() };
    case "campaign":
    case "timeout":
      return { verb, member: words.readMember() };
    case "restart":
    case "crash":
    case "tornRestart":
      return { verb, member: words.readMemberOrAll() };
    case "cut":
    case "hold":
      return { verb, place: words.readMemberOrLink() };
    case "heal":
      return { verb, place: words.isAtEnd ? null : words.readMemberOrLink() };
    case "deliver": {
      const link = words.isAtEnd ? null : words.readLink();
      return { verb, link, only: words.isAtEnd ? null : words.readOneOf(["oldest", "newest"]) };
    }
    case "stall":
    case "finish":
    case "fail": {
      const member = words.readMember();
      return { verb, member, kind: words.isAtEnd ? null : words.readOneOf(jobKinds) };
    }
    case "sync":
      return { verb, member: words.isAtEnd ? null : words.readMember() };
    case "tick":
      return { verb, ticks: words.readNumber("a number of ticks", maxTicks), at: readAt() };
    case "until":
      return { verb, member: words.readMember(), event: words.readOneOf(memberEvents) };
    case "settle":
      return { verb };
  }
}

function readVoters(words: WordReader): ScriptMember[] | null {
  if (!words.accept("with")) return null;
  const voters = [words.readMember()];
  while (!words.isAtEnd) voters.push(words.readMember());
  return voters;
}

function rejectUnknownVerb(words: WordReader): never {
  if (words.next === undefined) words.reject("a step");
  const word = words.quoteNext();
  const synonym = synonyms.get(word.toLowerCase());
  const similar = synonym
    ? [synonym]
    : suggestSimilarNames(word, [...verbs, "voters", "repeat", "optional", "---"]);
  const hint =
    similar.length > 0
      ? `Did you mean ${formatList(similar, "or")}?`
      : `A step begins with one of: ${verbs.join(", ")}.`;
  words.fail(`unknown step "${word}". ${hint}`);
}

/** Lists the features that an instruction needs by itself. Re-adding a member also needs "rejoin". */
export function listFeatures(instruction: Instruction): SearchFeature[] {
  switch (instruction.verb) {
    case "read":
    case "compact":
    case "transfer":
    case "add":
    case "addLearner":
    case "demote":
    case "remove":
    case "restart":
    case "crash":
    case "tornRestart":
    case "finish":
    case "fail":
      return [instruction.verb];
    case "hold":
      return ["late"];
    case "deliver":
      return instruction.only === "newest" ? ["overtaking"] : [];
    case "stall":
      // Without "finish", we can only stall all of a member's jobs. That still stalls its writes.
      return instruction.kind === null || instruction.kind === "write" ? ["stall"] : ["finish"];
    default:
      return [];
  }
}
