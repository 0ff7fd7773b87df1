/** Declares and parses the options that several commands share. */

import { availableParallelism } from "node:os";

import { InvalidArgumentError, Option } from "commander";
import type { Command } from "commander";

import {
  faultBudgetDescriptions,
  memberReplacementStepNames,
  readAndExpiryBudgetDescriptions,
  searchOptionDescriptions,
} from "../../model/cluster/config.ts";
import type { MemberReplacementStep } from "../../model/cluster/config.ts";
import { parseGoDurationMs } from "../../traces/util/duration.ts";
import { toFlagName } from "../check/flags.ts";

/** Creates a parser for integers of at least `minimum`. */
export const createIntegerParser =
  (minimum: number) =>
  (text: string): number => {
    const value = Number(text);
    if (!/^\d+$/.test(text) || !Number.isSafeInteger(value) || value < minimum) {
      throw new InvalidArgumentError(`Expected an integer of at least ${minimum}.`);
    }
    return value;
  };

function parseReplacementSteps(text: string): readonly MemberReplacementStep[] {
  const steps = text
    .split(",")
    .flatMap((word) => memberReplacementStepNames.filter((step) => step === word));
  if (steps.length === text.split(",").length) return steps;
  throw new InvalidArgumentError(
    `Expected a comma-separated list of ${memberReplacementStepNames.join(", ")}.`,
  );
}

/**
 * Parses a duration in Go's notation, such as "300ms" or "1m30s".
 *
 * @param defaultUnit - Applied when `text` is a bare number.
 * @returns Milliseconds, or null if `text` is malformed or not positive.
 */
function parseDurationMs(text: string, defaultUnit: "ms" | "s"): number | null {
  const duration = /^[\d.]+$/.test(text)
    ? text + defaultUnit
    : text.replace(/ (?=[hms])/, "").replace("min", "m");
  if (!/^(\d{1,15}(\.\d{1,15})?(ms|[hms]))+$/.test(duration)) return null;
  return parseGoDurationMs(duration) || null;
}

/** Parses a duration such as 13s or 2m into seconds. A bare number is in seconds. */
export function parseDurationSeconds(text: string): number {
  const ms = parseDurationMs(text, "s");
  if (ms !== null) return ms / 1000;
  throw new InvalidArgumentError("Expected a positive duration, such as 13s, 2m or 500ms.");
}

/**
 * Creates a parser for durations such as 300ms or 1.5s. As in etcd, a bare number is in
 * milliseconds.
 */
export const createMillisecondsParser =
  (minimum: number) =>
  (text: string): number => {
    const ms = parseDurationMs(text, "ms");
    if (ms !== null && Number.isInteger(ms) && ms >= minimum) return ms;
    throw new InvalidArgumentError(
      `Expected a duration of at least ${minimum}ms, such as 300ms or 1.5s.`,
    );
  };

function parseDelay(text: string): number {
  if (!["prompt", "sync", "async"].includes(text)) return parseCount(text);
  throw new InvalidArgumentError(`Use --network ${text === "async" ? "async" : "sync"} instead.`);
}

function parseNetworkKind(text: string): "sync" | "async" {
  if (text === "sync" || text === "async") return text;
  throw new InvalidArgumentError("Expected sync or async. For a bounded delay, use --delay N.");
}

const networkHelp =
  "sync (every message arrives before the next tick of any member) or async (unbounded delay)";
const delayHelp = "bounded delay: the receiver may tick this many times before a message arrives";

const createTicksOrAsyncParser =
  (minimum: number) =>
  (text: string): number | "async" =>
    text === "async" ? "async" : createIntegerParser(minimum)(text);

/** Parses a number of ticks or a range such as 3..10. */
function parseTickRange(text: string): readonly number[] {
  const [first = "", last = first, ...rest] = text.split("..");
  const [from, to] = [parseCount(first), parseCount(last)];
  if (rest.length > 0 || to < from)
    throw new InvalidArgumentError("Expected a number of ticks, or a range such as 3..10.");
  return Array.from({ length: to - from + 1 }, (_, i) => from + i);
}

function parseChannelOrder(text: string): "fifo" | "any" {
  if (text === "fifo" || text === "any") return text;
  throw new InvalidArgumentError("Expected fifo, any, or both separated by a comma.");
}

/** Creates a parser for comma-separated values, which accumulate if the option is repeated. */
const createListParser =
  <Value>(parseItem: (text: string) => Value) =>
  (text: string, previous: readonly Value[] = []): readonly Value[] => [
    ...previous,
    ...text.split(",").map((item) => parseItem(item)),
  ];

/** Accumulates the comma-separated values of a repeatable option. */
export const collectRepeatedOption = (
  value: string,
  previous: readonly string[],
): readonly string[] => {
  const values = value.split(",");
  if (values.includes(""))
    throw new InvalidArgumentError("Expected a comma-separated list without empty items.");
  return [...previous, ...values];
};

const parseCount = createIntegerParser(0);

/** Creates the `--format` option. The first of `names` is its default. */
export const createFormatOption = (...names: readonly [string, ...string[]]): Option =>
  new Option("--format <format>", "output format").choices(names).default(names[0]);

/** The callbacks through which a command prints its output and reports its exit code. */
export interface CommandContext {
  readonly out: (text: string) => void;
  readonly setExitCode: (code: number) => void;
}

export const createJobsOption = (): Option =>
  new Option("--jobs <n>", "number of searches to run in parallel")
    .argParser(createIntegerParser(1))
    .default(availableParallelism());

export const createExpectOption = (): Option =>
  new Option(
    "--expect <name=verdict>",
    "a property's expected verdict, such as ElectionSafety=violated; may be repeated",
  )
    .argParser(collectRepeatedOption)
    .default([]);

export const addQuietOption = (command: Command): Command =>
  command.option("--quiet", "do not report progress on standard error", false);

/** Adds the options for the initial state, the network, faults and reductions. */
export const addModelOptions = (command: Command): Command =>
  addFaultOptions(
    addInitialStateOptions(command)
      .option("--election-tick <ticks>", "election timeout in ticks", parseCount)
      .optionsGroup(networkGroup)
      .option("--network <kind>", `${networkHelp}; default: sync`, parseNetworkKind)
      .option("--delay <ticks>", delayHelp, parseDelay)
      .addOption(
        new Option("--order <order>", searchOptionDescriptions.order).choices(["fifo", "any"]),
      )
      .option("--loss <n>", searchOptionDescriptions.loss, parseCount),
  );

/**
 * Adds the same options as {@link addModelOptions}, but those that `quorate compare` can vary
 * accept several values.
 */
export const addMultiValueModelOptions = (command: Command): Command =>
  addFaultOptions(
    addInitialStateOptions(command)
      .option(
        "--election-tick <range>",
        "election timeout in ticks, or a range such as 3..10",
        parseTickRange,
      )
      .optionsGroup(networkGroup)
      .option(
        "--network <list>",
        `${networkHelp}; default: sync`,
        createListParser(parseNetworkKind),
      )
      .option("--delay <list>", delayHelp, createListParser(parseDelay))
      .option(
        "--order <list>",
        `${searchOptionDescriptions.order}: fifo or any`,
        createListParser(parseChannelOrder),
      )
      .option("--loss <list>", searchOptionDescriptions.loss, createListParser(parseCount)),
  );

const networkGroup = "Network and clocks:";

/** Adds the options of the initial state, including aliases for etcd's own flags. */
export const addInitialStateOptions = (command: Command): Command =>
  command
    .optionsGroup("Initial state and timing:")
    .option(
      "--scenario <name>",
      'a name from "quorate list scenarios" or a .json file (default: rejoin)',
    )
    .option(
      "--nodes, --members <n>",
      "cluster size: 3 or 5, or 2 to 7 when a member is replaced",
      parseCount,
    )
    .option("--term <n>", "initial term", parseCount)
    .option("--pre-vote", "enable PreVote (default: the variant's setting)")
    .option("--no-pre-vote", "disable PreVote")
    .option(
      "--heartbeat-interval, --tick-ms <time>",
      "length of a tick, such as 100ms",
      createMillisecondsParser(1),
    )
    .option(
      "--election-timeout <time>",
      "election timeout, such as 1s",
      createMillisecondsParser(1),
    );

const addFaultOptions = (command: Command): Command => {
  command
    .option("--dup <n>", searchOptionDescriptions.dup, parseCount)
    .option("--skew <ticks>", searchOptionDescriptions.skew, createTicksOrAsyncParser(1))
    .option("--capacity <n>", searchOptionDescriptions.capacity, createIntegerParser(1))
    .optionsGroup("Faults and client requests (maximum per execution):")
    .option("--max-campaigns <n>", "campaigns", parseCount);
  for (const [name, description] of Object.entries({
    ...faultBudgetDescriptions,
    ...readAndExpiryBudgetDescriptions,
  })) {
    command.option(`--${toFlagName(name)} <n>`, description, parseCount);
  }
  command
    .option(
      "--targets <members>",
      "members that may fail, by name or number; default: all, unless the scenario names some",
      createListParser(String),
    )
    .option(
      "--pause-ticks <n>",
      "pause a member for this many ticks instead of isolating it",
      createIntegerParser(1),
    )
    .option(
      "--broken <links>",
      "broken links: 1--2 (both directions) or '1->2' (one direction)",
      createListParser(String),
    )
    .option("--flapping <links>", "links that break and heal repeatedly", createListParser(String))
    .option(
      "--changes <list>",
      `steps that replace a member: ${memberReplacementStepNames.join(", ")}`,
      parseReplacementSteps,
    );
  return addReductionOptions(command);
};

/**
 * Adds the flags that enable or disable reductions. They are hidden from `--help`, because each
 * reduction is enabled by default wherever it is sound. `quorate list reductions` documents them.
 */
function addReductionOptions(command: Command): Command {
  command.addOption(new Option("--timeouts <when>").choices(["lazy", "eager"]).hideHelp());
  for (const name of ["term-normalization", "por", "symmetry", "abstraction"]) {
    command
      .addOption(new Option(`--${name}`).hideHelp())
      .addOption(new Option(`--no-${name}`).hideHelp());
  }
  return command.addHelpText(
    "after",
    '\nRun "quorate list reductions" to see how to disable state-space reductions.',
  );
}

/** Adds the state and time limits. */
export const addSearchLimitOptions = (command: Command): Command =>
  command
    .optionsGroup("Search limits (undecided properties are reported as unknown):")
    .option("--max-states <n>", "stop each search after this many states", createIntegerParser(1))
    .option(
      "--max-seconds <time>",
      'stop after this time, such as 90s or 10m ("quorate compare" applies the limit to each row)',
      parseDurationSeconds,
    );
