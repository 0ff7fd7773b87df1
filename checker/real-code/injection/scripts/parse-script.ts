/**
 * Parses a scenario script. parse-step.ts handles a single step, and this file the lines around them:
 *
 *     voters 3 5                         # The cluster sizes.
 *     elect 1
 *     ---                                # The setup ends here.
 *     repeat 3: write &; tick 1          # Six steps.
 *     optional read                      # Skipped if the adapter has no reads.
 *
 * It also rejects scripts that cannot mean what they say, such as one that names member 4 of three.
 * Sending such a request could make a correct library fail, or silently test something else.
 */

import { uniq } from "es-toolkit";

import { maxMembers } from "#checker/real-code/protocol/schema.ts";
import type { SearchFeature } from "#checker/real-code/random/features.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { listFeatures, parseInstruction } from "./parse-step.ts";
import type { InjectionScenario, Instruction, ScriptMember, ScriptStep } from "./scenario.ts";
import { WordReader } from "./word-reader.ts";

const defaultSizes = [3];
/** The limit counts each repetition. Useful scenarios have a few dozen steps at most. */
const maxSteps = 1000;

/** @throws UsageError with the line of the first mistake. */
export function parseScenarioScript(name: string, text: string): InjectionScenario {
  const parser = new ScriptParser(name);
  for (const [i, line] of text.split(/\r\n?|\n/).entries()) {
    const content = line.split("#", 1)[0]!.trim();
    if (content !== "") parser.addLine(content, i + 1);
  }
  return parser.finish();
}

class ScriptParser {
  #sizes: readonly number[] | undefined;
  readonly #steps: ScriptStep[] = [];
  #separator: { readonly line: number; readonly setupLength: number } | undefined;
  /** The line on which each standby member is first named. */
  readonly #standbyLines = new Map<ScriptMember, number>();
  /** The latest membership change that names each member. */
  readonly #lastChanges = new Map<ScriptMember, "add" | "addLearner" | "demote" | "remove">();

  constructor(private readonly name: string) {}

  addLine(content: string, line: number): void {
    const words = new WordReader(content, this.#locate(line));
    if (words.accept("voters")) this.#readSizes(words);
    else if (words.accept("---")) this.#endSetup(words, line);
    else if (words.accept("repeat")) this.#addRepetition(words, content, line);
    else this.#addStep(content, line);
  }

  finish(): InjectionScenario {
    const { name } = this;
    const steps = this.#steps;
    if (steps.length === 0) throw new UsageError(`${toPlainLine(name)}: the script has no steps.`);
    if (this.#separator?.setupLength === steps.length)
      this.#fail(this.#separator.line, 'no step follows "---", so no fault could be injected.');
    for (const [member, line] of this.#standbyLines)
      if (!this.#lastChanges.has(member))
        this.#fail(line, `"${member}" is a standby member, but no step adds it to the cluster.`);

    return {
      name,
      sizes: this.#sizes ?? defaultSizes,
      standby: Math.max(0, ...this.#standbyLines.keys().map(countStandby)),
      steps,
      setupLength: this.#separator?.setupLength ?? 0,
    };
  }

  #readSizes(words: WordReader): void {
    if (this.#sizes !== undefined || this.#steps.length > 0)
      words.fail('"voters" may appear only once, before the first step.');
    words.usage = "voters COUNT...";
    const sizes = [];
    do sizes.push(words.readNumber("a number of voters", maxMembers));
    while (words.next !== undefined);
    this.#sizes = uniq(sizes).sort();
  }

  #endSetup(words: WordReader, line: number): void {
    words.expectEnd();
    if (this.#separator !== undefined)
      words.fail(`the setup has already ended, with the "---" on line ${this.#separator.line}.`);
    this.#separator = { line, setupLength: this.#steps.length };
  }

  #addRepetition(words: WordReader, content: string, line: number): void {
    words.usage = "repeat COUNT: STEP [; STEP...]";
    const count = words.readNumber("a number of repetitions", maxSteps);
    if (!words.accept(":")) words.reject('":"');
    const body = content.slice(content.indexOf(":") + 1).split(";");
    for (let i = 0; i < count; i += 1) for (const text of body) this.#addStep(text.trim(), line);
  }

  #addStep(text: string, line: number): void {
    if (this.#steps.length === maxSteps)
      this.#fail(line, `the script exceeds the limit of ${maxSteps} steps.`);
    const words = new WordReader(text, this.#locate(line));
    const isOptional = words.accept("optional");
    const instruction = parseInstruction(words);
    for (const member of words.members) this.#checkMember(member, line);

    const needs = [...listFeatures(instruction), ...this.#trackMembership(instruction, line)];
    this.#steps.push({ line, text: text.replaceAll(/\s+/g, " "), instruction, needs, isOptional });
  }

  #checkMember(member: ScriptMember, line: number): void {
    const sizes = this.#sizes ?? defaultSizes;
    if (typeof member === "number" && member > sizes[0]!)
      this.#fail(
        line,
        `there is no member ${member} in a cluster of ${formatCountWithNoun(sizes[0]!, "voter")}. Set the size with "voters", or write "spare" for a standby member.`,
      );

    const standby = countStandby(member);
    if (sizes.at(-1)! + standby > maxMembers)
      this.#fail(
        line,
        `"${member}" does not fit beside ${sizes.at(-1)} voters, because a cluster has at most ${maxMembers} members.`,
      );
    if (standby > 0) this.#standbyLines.getOrInsert(member, line);
  }

  /** Checks a membership change against the earlier ones, and returns the further features that it needs. */
  #trackMembership(instruction: Instruction, line: number): SearchFeature[] {
    if (!("target" in instruction) || instruction.verb === "transfer") return [];
    const { verb, target } = instruction;
    const previous = this.#lastChanges.get(target);
    const isStandby = countStandby(target) > 0;
    const isAddition = verb === "add" || verb === "addLearner";
    // A voter may have left under another name, such as "leader".
    const mayHaveLeft = this.#steps.some(
      ({ instruction: earlier }) => earlier.verb === "remove" || earlier.verb === "demote",
    );

    if (isAddition && !isStandby && !mayHaveLeft)
      this.#fail(line, `member ${target} is already a voter. To add a new member, write "spare".`);
    if (!isAddition && isStandby && previous === undefined)
      this.#fail(line, `"${target}" has not been added to the cluster yet.`);
    if (verb === "addLearner" && previous === "add")
      this.#fail(line, `"${target}" was added as a voter. To make it a learner, write "demote".`);

    this.#lastChanges.set(target, verb);
    const isReturning = !isStandby || previous === "remove" || previous === "demote";
    return isAddition && isReturning ? ["rejoin"] : [];
  }

  #locate(line: number): string {
    return `${toPlainLine(this.name)}:${line}`;
  }

  #fail(line: number, problem: string): never {
    throw new UsageError(`${this.#locate(line)}: ${problem}`);
  }
}

/** Returns how many standby members a cluster needs for this member to exist. */
function countStandby(member: ScriptMember): number {
  if (member === "spare") return 1;
  return member === "spare2" ? 2 : 0;
}
