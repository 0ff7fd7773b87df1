/**
 * Answers a command or an option that does not exist with the one that does what the user meant:
 *
 *     $ quorate compare etcd-3.4 etcd-3.5
 *     unknown command "compare". To compare variants, name them all: "quorate check etcd-3.4 etcd-3.5".
 */

import type { Command } from "commander";

import { formatList } from "#traces/util/format.ts";
import { findSynonyms, suggestSimilarNames } from "#traces/util/suggest.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { memberOverridesAdvice, variantSuffixes } from "#checker/check/options/suffixes.ts";
import { findBuiltInVariant } from "#checker/check/options/variant-files.ts";
import { isJsonFile } from "#checker/check/options/user-files.ts";
import { isModulePath } from "#checker/variants/compile.ts";

/** The first entry whose pattern matches applies. */
type Advice = readonly (readonly [guess: RegExp, advice: string])[];

const commandAdvice: Advice = [
  [/^(compare|diff)/, 'To compare variants, name them all: "quorate check etcd-3.4 etcd-3.5".'],
  [
    /^(explore|search)$/,
    '"quorate check VARIANT" explores every interleaving, and "quorate play" lets you choose the steps.',
  ],
  [/^(simulate|estimate)/, 'Run "quorate check VARIANT --property RecoveryTime".'],
  [/^(init|new)$/, '"quorate list scenarios rejoin" prints a scenario file to edit.'],
  [
    /^(traces?|record|generate)$/,
    '"quorate check" saves counterexamples as traces, and the page of "quorate play" saves any execution. "quorate replay" and "quorate export" read them.',
  ],
  [/^(lessons?|teach|demo)$/, '"quorate play" writes a page that has the lessons.'],
  [
    /^(view|open)$/,
    '"quorate export TRACE --to html --out page.html" writes a page, and "quorate replay TRACE" lists the events.',
  ],
  [
    /^(explain|describe)$/,
    '"quorate incident LOGS" explains an outage. "quorate list" describes the properties and variants, and "quorate list rules" the settings, such as PreVote.',
  ],
  [/^version$/, 'Run "quorate --version".'],
];

const graphGuess = /^--(dot|graph|svg|mermaid)/;
const graphAdvice =
  'The page of a comparison draws the state space, as for "quorate check etcd-3.1.4 etcd-3.4+prevote". There is no output for Graphviz.';

/** What `check` does by other means than an option of its own. */
const checkAdvice: Advice = [
  [
    /^--expect/,
    "To leave a known violation out, use --skip PROPERTY. To require a verdict, name its property in --property, and test the exit code: 0 for PASS, 1 for FAIL and 3 for UNKNOWN.",
  ],
  [/rounds|elections|bound$/, "To check a bound on election rounds, use --max-rounds 8."],
  [/^--(safety|liveness|only)/, "Use --property safety or --property liveness."],
  [
    /^--(all|full|everything)/,
    'Without --property and --scenario, a check runs its whole suite. To check several variants, name them all: "quorate list variants" has the names.',
  ],
  [graphGuess, graphAdvice],
  [/^--list/, 'Run "quorate list".'],
  [/^--a?sync/, "Use --network sync or --network async."],
  [/pre-?vote-|mixed|override/, memberOverridesAdvice],
  [
    /^--(variant|etcd|release|model|module|compare)/,
    'Variants are arguments, as in "quorate check etcd-3.4 my-change.mjs".',
  ],
];

const optionAdvice: Readonly<Record<string, Advice>> = {
  check: checkAdvice,
  export: [[graphGuess, graphAdvice]],
  replay: [[graphGuess, graphAdvice]],
  incident: [
    [/^--(since|until|from|to|start|end|after|before)\b/, "Choose an outage with --outage N."],
    [/version|release|variant|^--etcd/, "The release is inferred from the logs."],
  ],
  play: [[/lesson|example|preset/, "Choose a lesson in the page's menu, or use --scenario."]],
};

const isSetting = /^--(election-timeout|(no-)?pre-?vote|initial-election|what-?if)/;
const whatIfAdvice =
  'To ask what another setting would have done, run "quorate incident" without it, and then "quorate check VARIANT --scenario traces-out/incident/outage.scenario.json" with it. To state the timers that the cluster had, use --heartbeat-interval and --election-tick.';

const findAdvice = (advice: Advice, name: string) =>
  advice.find(([guess]) => guess.test(name))?.[1];

const askAbout = (names: readonly string[]) =>
  names.length > 0 ? `Did you mean ${names.join(" or ")}?` : undefined;

const listFlags = ({ options }: Command): string[] =>
  options.flatMap(({ flags, hidden }) => (hidden ? [] : (flags.match(/--[\w-]+/g) ?? [])));

/** Answers a flag such as `--disable-check-quorum` with the suffix for that setting. */
function suggestSuffix(command: Command, flag: string): string | undefined {
  const toSetting = (name: string) =>
    name.toLowerCase().replaceAll(/^\W+(no|disable|enable)|\W/g, "");
  const found = [...variantSuffixes.keys()].find((suffix) => toSetting(suffix) === toSetting(flag));
  if (!found || !["check", "play", "replay"].includes(command.name())) return undefined;
  const isVariant = (word: string) =>
    findBuiltInVariant(word) || isModulePath(word) || isJsonFile(word);
  const given =
    command.name() === "replay" ? command.opts<{ on?: string }>().on : command.args.find(isVariant);
  return `A suffix of the variant changes that setting, as in ${given ?? "etcd-3.6"}${found}.`;
}

/** Returns the advice for an unknown option. The most specific advice comes first. */
function suggestOption(command: Command, given: string): string | undefined {
  const [flag = "", value = ""] = given.split("=");
  const flags = listFlags(command);
  const synonyms = findSynonyms(flag, flags);

  // Commander takes "--switch=value" for an unknown option.
  if (synonyms.includes("--pre-vote") && value !== "")
    return `Use --pre-vote or --no-pre-vote, without a value. ${memberOverridesAdvice}`;
  if (flags.includes(flag)) return `${flag} takes no value.`;

  // `incident` has options with similar names, but they state what the cluster had, and ask no what-if.
  if (command.name() === "incident" && isSetting.test(flag)) return whatIfAdvice;

  return (
    askAbout(synonyms) ??
    findAdvice(optionAdvice[command.name()] ?? [], flag) ??
    suggestSuffix(command, flag) ??
    suggestOtherCommand(command, flag) ??
    suggestSpelling(flag, flags)
  );
}

function suggestOtherCommand(command: Command, flag: string): string | undefined {
  const owners = command.parent!.commands.filter((other) => listFlags(other).includes(flag));
  if (owners.length === 0) return undefined;
  return `It is an option of ${formatList(owners.map((other) => `"quorate ${other.name()}"`))}.`;
}

function suggestSpelling(flag: string, flags: readonly string[]): string | undefined {
  const names = flags.map((each) => each.slice(2));
  return askAbout(suggestSimilarNames(flag.slice(2), names).map((name) => `--${name}`));
}

/** Makes an unknown command or option throw a `UsageError` with a suggestion. */
export function explainWrongGuesses(program: Command): void {
  program.on("command:*", ([name]: [string]) => {
    const names = program.commands.map((command) => command.name());
    const advice = findAdvice(commandAdvice, name) ?? askAbout(suggestSimilarNames(name, names));
    throw new UsageError(
      `unknown command "${name}". ${advice ?? `Expected one of ${names.join(", ")}.`}`,
    );
  });
  for (const command of program.commands) {
    const help = listFlags(command).includes("--help-all") ? "--help-all" : "--help";
    // Commander has no event for this, and its own suggestions omit the options that --help hides.
    Object.assign(command, {
      unknownOption(flag: string): never {
        throw new UsageError(
          `unknown option ${flag}. ${suggestOption(command, flag) ?? ""}`.trimEnd(),
          `Run "quorate ${command.name()} ${help}" for all options.`,
        );
      },
    });
  }
}
