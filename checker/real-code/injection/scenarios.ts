/**
 * Lists the built-in scenarios of systematic fault injection.
 *
 * Nearly all are scripts in checker/examples/scenario-scripts, where users can copy them. To add a
 * scenario, add a file there. The three in this file also need steps from races.ts.
 */

import { readFileSync } from "node:fs";
import { basename } from "node:path";

import { once } from "es-toolkit";

import type { SearchFeature } from "#checker/real-code/random/features.ts";
import { resolvePackageFile } from "#traces/util/package-files.ts";
import { parseScenarioScript } from "./scripts/parse-script.ts";
import { listScripts } from "./scripts/read-scripts.ts";
import type { InjectionScenario, RaceName, ScriptStep } from "./scripts/scenario.ts";

export const listBuiltInScenarios = once((): InjectionScenario[] => [
  ...listScripts(resolvePackageFile("checker/examples/scenario-scripts")).map((path) =>
    parseScenarioScript(basename(path, ".txt"), readFileSync(path, "utf8")),
  ),
  ...listRaceScenarios(),
]);

const listRaceScenarios = (): InjectionScenario[] => [
  // A snapshot arrives together with the entries that it contains.
  defineScenario({
    name: "redundant-snapshot",
    sizes: [3, 5],
    setup: [
      ...parseSteps("elect 1", "write"),
      createRace("delayWrites", "overtaking"),
      ...parseSteps("compact &"),
      createRace("delaySnapshot"),
    ],
    main: [createRace("releaseMessages")],
  }),

  // A member's own snapshot finishes after a newer one from the leader. Only a restart shows which it kept.
  defineScenario({
    name: "two-snapshots-at-once",
    sizes: [3],
    setup: [
      ...parseSteps("elect 1", "write", "cut 3", "write", "write", "compact", "heal"),
      createRace("overtakeCompaction", "finish"),
    ],
    main: parseSteps("sync", "settle", "optional restart 3", "settle"),
  }),

  // A leader accepts one or two membership changes, and is replaced before anybody hears of them.
  defineScenario({
    name: "lose-two-membership-changes",
    sizes: [3],
    standby: 1,
    setup: [
      ...parseSteps("elect 1", "write"),
      createRace("requestAnyChange", "add"),
      createRace("requestAnyChange"),
      ...parseSteps("cut 1", "elect 2", "write", "heal"),
    ],
    main: parseSteps("settle"),
  }),
];

interface RaceScenario extends Pick<InjectionScenario, "name" | "sizes"> {
  readonly standby?: number;
  readonly setup: readonly ScriptStep[];
  readonly main: readonly ScriptStep[];
}

function defineScenario({ setup, main, standby = 0, ...rest }: RaceScenario): InjectionScenario {
  return { ...rest, standby, steps: [...setup, ...main], setupLength: setup.length };
}

const parseSteps = (...lines: string[]): readonly ScriptStep[] =>
  parseScenarioScript("built-in scenario", lines.join("\n")).steps;

const createRace = (name: RaceName, ...needs: SearchFeature[]): ScriptStep => ({
  line: 0,
  text: name,
  instruction: { verb: "race", name },
  needs,
  isOptional: false,
});
