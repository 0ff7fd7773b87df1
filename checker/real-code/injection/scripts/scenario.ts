/**
 * Defines a scenario: a short story, such as "a follower catches up", into which faults are injected.
 * Users write scenarios as scripts (checker/docs/scenario-scripts.md), and so do we:
 *
 *     elect 1
 *     cut 3
 *     write
 *     heal
 *     ---
 *     settle
 *
 * The lines before `---` are the *setup*, which runs without faults. A step names members and links,
 * but never a type of message or an expected result, so one script works for every library.
 *
 * A scenario is plain data, so that it can be sent to another thread. parse-script.ts creates it, and
 * run-step.ts gives its steps their meaning.
 */

import type { JobKind } from "#checker/real-code/protocol/schema.ts";
import type { ChangeName } from "#checker/real-code/random/fault-mix.ts";
import type { SearchFeature } from "#checker/real-code/random/features.ts";

export interface InjectionScenario {
  readonly name: string;
  /** The path of the script, if the user supplied it. Built-in scenarios have none. */
  readonly file?: string;
  /** The numbers of voters to try, in ascending order. */
  readonly sizes: readonly number[];
  /** The number of standby members that the steps name. */
  readonly standby: number;
  readonly steps: readonly ScriptStep[];
  /** How many of the first steps are the setup. */
  readonly setupLength: number;
}

export interface ScriptStep {
  readonly line: number;
  /** The step as it was written, without its comment. */
  readonly text: string;
  readonly instruction: Instruction;
  /** The features without which the step cannot be taken. */
  readonly needs: readonly SearchFeature[];
  /** If true, a missing feature skips only this step, instead of ruling out the scenario. */
  readonly isOptional: boolean;
}

/** "leader" is looked up when the step runs. "last" is the last initial voter. */
export const memberAliases = ["leader", "last", "spare", "spare2"] as const;
export type ScriptMember = number | (typeof memberAliases)[number];

/** The messages from one member to another. "*" stands for every member. */
export interface ScriptLink {
  readonly from: ScriptMember | "*";
  readonly to: ScriptMember | "*";
}

/** What `until` can wait for. */
export const memberEvents = [
  "leads",
  "resigns",
  "appends",
  "commits",
  "applies",
  "compacts",
  "reconfigures",
] as const;
export type MemberEvent = (typeof memberEvents)[number];

/** A request of a client or an operator. Unless `&` follows it, the step `waits` for its success. */
export type RequestInstruction = Readonly<
  | { verb: "write" | "read" | "compact"; at: ScriptMember; waits: boolean }
  | { verb: "transfer" | ChangeName; target: ScriptMember; at: ScriptMember; waits: boolean }
>;

/** The steps that no script can express. They are in races.ts, and only built-in scenarios have them. */
export type RaceName =
  "delayWrites" | "delaySnapshot" | "releaseMessages" | "overtakeCompaction" | "requestAnyChange";

export type Instruction =
  | RequestInstruction
  | Readonly<
      | { verb: "elect"; member: ScriptMember; voters: ScriptMember[] | null; waits: boolean }
      | { verb: "timeout" | "campaign"; member: ScriptMember }
      | { verb: "restart" | "crash" | "tornRestart"; member: ScriptMember | "*" }
      | { verb: "cut" | "hold"; place: ScriptMember | ScriptLink }
      | { verb: "heal"; place: ScriptMember | ScriptLink | null }
      | { verb: "deliver"; link: ScriptLink | null; only: "oldest" | "newest" | null }
      | { verb: "stall"; member: ScriptMember; kind: JobKind | null }
      | { verb: "finish" | "fail"; member: ScriptMember; kind: JobKind | null }
      | { verb: "sync"; member: ScriptMember | null }
      | { verb: "tick"; ticks: number; at: ScriptMember | null }
      | { verb: "until"; member: ScriptMember; event: MemberEvent }
      | { verb: "settle" }
      | { verb: "race"; name: RaceName }
    >;

/** Lists the features without which a scenario cannot run. */
export const listRequiredFeatures = ({ steps }: InjectionScenario): SearchFeature[] =>
  steps.flatMap(({ needs, isOptional }) => (isOptional ? [] : needs));
