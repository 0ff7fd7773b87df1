/**
 * Tries each fault at each moment of each scenario, as a test of a file system tries a crash after each write.
 *
 * A *scene* is a scenario with one number of voters, and a *point* is one way in which a fault can strike in it.
 * Each run passes points, which are noted, and tries one. A *round* tries each point of a scene once, in random order,
 * with new options of the library and the next ending. Now and then a second fault follows at random.
 */

import { minBy, range, sumBy } from "es-toolkit";

import { maxMembers } from "#checker/real-code/protocol/schema.ts";
import { drawSeed } from "#checker/real-code/run/fault-free-cluster.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { Setup } from "#checker/real-code/run/schedule.ts";
import { recoverIfUnusual } from "#checker/real-code/random/liveness-phase.ts";
import type { CoverageMap } from "#checker/real-code/random/coverage-map.ts";
import { runFurtherActions } from "#checker/real-code/random/actions.ts";
import { Nemesis, type PlannedRun } from "#checker/real-code/random/nemesis.ts";
import type { FeatureCheck } from "#checker/real-code/random/features.ts";
import { Random, lowChancePercent, evenChancePercent } from "#checker/core/random.ts";
import { FaultInjector, type InjectionCase } from "./fault-injector.ts";
import { probes, recoverFromScenario, successorProbe, runProbe } from "./probes.ts";
import { faultDefinitions } from "./faults.ts";
import { injectionScenarios, runScenarioSteps } from "./scenarios.ts";
import type { InjectionScenario } from "./script.ts";
import { ScenarioDriver } from "./scenario-driver.ts";

interface Entry {
  /** The point, in the most unusual situation in which a run has passed it. */
  point: InjectionCase;
  /** The seed of that run. Other options of the library may lead around the point, or to a common situation. */
  seed: number;
  readonly firstEnding: number;
  tries: number;
}

interface Scene {
  readonly scenario: InjectionScenario;
  readonly voters: number;
  /** The number of scenes that its scenario has. */
  readonly siblings: number;
  readonly entries: Map<string, Entry>;
  /** What this round has yet to try, by the kind of fault. */
  readonly untried: Map<string, Entry[]>;
  /** What it must try again with the entry's own seed. */
  readonly missed: Entry[];
  round: number;
  runs: number;
  steps: number;
  /** Whether each act has reached its goal in some run, and the prologue has left the scenario something to do. */
  cameAbout: boolean;
}

export interface InjectionCoverage {
  readonly runs: number;
  readonly faults: readonly string[];
  readonly scenarios: readonly {
    readonly name: string;
    readonly runs: number;
    readonly cameAbout: boolean;
    /** The numbers of voters with which it has come about. */
    readonly sizes: readonly number[];
    readonly moments: number;
    readonly points: number;
    readonly tried: number;
  }[];
}

/** What a run counts as while it is under way. */
export const expectedSteps = 150;

const drawsPerPlan = 8;

const needsSpare = ({ needs }: InjectionScenario): boolean =>
  needs.includes("add") || needs.includes("addLearner");

export class SystematicInjection {
  readonly #scenes: Scene[];
  /** How often each fault has been planned in each situation, in any scene. */
  readonly #plans = new Map<string, number>();

  /** @param sizes - The numbers of voters that are allowed. */
  constructor(
    private readonly guide: CoverageMap,
    private readonly may: FeatureCheck,
    hasSpares: boolean,
    sizes: readonly number[] = range(1, maxMembers + 1),
    scenarios = injectionScenarios,
  ) {
    this.#scenes = scenarios
      .filter((scenario) => scenario.needs.every(may) && (hasSpares || !needsSpare(scenario)))
      .flatMap((scenario) => createScenes(scenario, listSizes(scenario, sizes)));
  }

  /** Chooses the next run. The scenarios share the steps, but a scene that has had more rounds gets fewer. */
  plan(random: Random, createRun: (setup: Setup) => Run): PlannedRun {
    const scene = minBy(
      this.#scenes,
      ({ steps, siblings, round }) => steps * siblings * (round + 1),
    )!;
    scene.steps += expectedSteps;
    scene.runs += 1;
    const retried = scene.missed.pop();
    const entry = retried ?? this.#takeEntry(scene, random);
    const keepsSeed =
      entry !== undefined && (entry === retried || random.chance(evenChancePercent));
    const seed = keepsSeed ? entry.seed : drawSeed(random);

    const own = new Random(seed);
    const stage = new ScenarioDriver(createRun(drawSetup(scene, own)), own, this.guide, this.may);
    const strikesTwice = random.chance(entry?.tries ? evenChancePercent : lowChancePercent);
    const director = new FaultInjector(stage, entry?.point ?? null, strikesTwice);

    const drive = async (): Promise<void> => {
      try {
        await play(scene, entry, stage, director);
      } finally {
        scene.steps += stage.run.observations.length - expectedSteps;
        for (const point of director.points) this.#addEntry(scene, point, seed, random);
        if (entry && director.hasTriedPoint) entry.tries += 1;
        else if (entry && !keepsSeed) scene.missed.push(entry);
      }
    };
    return { nemesis: stage, drive };
  }

  /** Chooses a run that takes a scenario without a fault, and then random moves. */
  planMoves(random: Random, createRun: (setup: Setup) => Run): PlannedRun {
    const scene = random.pick(this.#scenes);
    const { prologue, acts } = scene.scenario;
    const run = createRun(drawSetup(scene, random));
    const nemesis = new Nemesis(run, random, this.guide, this.may);
    const drive = async (): Promise<void> => {
      const stage = new ScenarioDriver(run, random, this.guide, this.may);
      if (await runScenarioSteps(stage, [...prologue, ...acts])) scene.cameAbout = true;
      await runFurtherActions(nemesis);
    };
    return { nemesis, drive };
  }

  /** Returns undefined while no point is known. The run then has no fault, and finds some. */
  #takeEntry(scene: Scene, random: Random): Entry | undefined {
    const { entries, untried } = scene;
    if (entries.size === 0) return undefined;
    if (untried.size === 0) {
      scene.round += 1;
      for (const entry of entries.values()) enqueue(scene, entry);
    }

    // The many restarts and slow jobs must not crowd out the few failed jobs, nor the appends the snapshots.
    const all = [...untried.values()];
    const favored = all.filter(([entry]) => faultDefinitions[entry!.point.fault].isFavored);
    const queues = favored.length > 0 && random.chance(evenChancePercent) ? favored : all;
    const drawn = Array.from({ length: drawsPerPlan }, () => random.pick(random.pick(queues)));
    const entry = minBy(drawn, ({ point }) => this.#countPlans(point))!;
    this.#plans.set(namePlan(entry.point), this.#countPlans(entry.point) + 1);

    const kind = nameKind(entry.point);
    const queue = untried.get(kind)!;
    queue.splice(queue.indexOf(entry), 1);
    if (queue.length === 0) untried.delete(kind);
    return entry;
  }

  #countPlans(point: InjectionCase): number {
    return this.#plans.get(namePlan(point)) ?? 0;
  }

  #addEntry(scene: Scene, point: InjectionCase, seed: number, random: Random): void {
    const key = `${point.moment} ${nameKind(point)} ${point.victim} ${point.releaseAfter}`;
    const known = scene.entries.get(key);
    if (known === undefined) {
      const entry = { point, seed, firstEnding: random.drawInteger(probes.length), tries: 0 };
      scene.entries.set(key, entry);
      enqueue(scene, entry);
    } else if (point.situation === known.point.situation) {
      known.seed = seed;
    } else if (this.#countPlans(point) <= this.#countPlans(known.point)) {
      Object.assign(known, { point, seed });
    }
  }

  get coverage(): InjectionCoverage {
    const listEntries = (scene: Scene): Entry[] => [...scene.entries.values()];
    const countMoments = (scene: Scene): number =>
      new Set(listEntries(scene).map(({ point }) => point.moment)).size;

    const byScenario = Map.groupBy(this.#scenes, ({ scenario }) => scenario.name);
    const scenarios = [...byScenario].map(([name, scenes]) => {
      const entries = scenes.flatMap(listEntries);
      const sizes = scenes.filter(({ cameAbout }) => cameAbout).map(({ voters }) => voters);
      return {
        name,
        runs: sumBy(scenes, ({ runs }) => runs),
        cameAbout: sizes.length > 0,
        sizes,
        moments: sumBy(scenes, countMoments),
        points: entries.length,
        tried: entries.filter(({ tries }) => tries > 0).length,
      };
    });
    const faults = new Set(this.#scenes.flatMap(listEntries).map(({ point }) => point.fault));
    return { runs: sumBy(scenarios, ({ runs }) => runs), faults: [...faults].sort(), scenarios };
  }
}

/** If the user or the adapter allows none of a scenario's usual sizes, the next larger one will do. */
function listSizes(scenario: InjectionScenario, allowed: readonly number[]): number[] {
  const largest = needsSpare(scenario) ? maxMembers - 1 : maxMembers;
  const possible = range(scenario.sizes[0]!, largest + 1).filter((size) => allowed.includes(size));
  const usual = possible.filter((size) => scenario.sizes.includes(size));
  return usual.length > 0 ? usual : possible.slice(0, 1);
}

function drawSetup({ voters, scenario }: Scene, random: Random): Setup {
  const spares = needsSpare(scenario) ? random.pick([1, 2]) : 0;
  return { members: Math.min(maxMembers, voters + spares), voters, seed: drawSeed(random) };
}

const createScenes = (scenario: InjectionScenario, sizes: readonly number[]): Scene[] =>
  sizes.map((voters) => ({
    scenario,
    voters,
    siblings: sizes.length,
    entries: new Map(),
    untried: new Map(),
    missed: [],
    round: 0,
    runs: 0,
    steps: 0,
    cameAbout: false,
  }));

async function play(
  scene: Scene,
  entry: Entry | undefined,
  stage: ScenarioDriver,
  director: FaultInjector,
): Promise<void> {
  const { scenario } = scene;
  stage.usedFeatures.push(`sweep/${scenario.name}`);
  const isPrepared = await runScenarioSteps(stage, scenario.prologue);
  if (entry !== undefined && (await recoverIfUnusual(stage))) return;
  await director.beginScenario();
  const isReached = await runScenarioSteps(stage, scenario.acts);
  if (isPrepared && isReached && director.points.length > 0) scene.cameAbout = true;

  // A run that has missed its point shows nothing new, unless the scenario itself has gone wrong.
  if (entry !== undefined && !stage.hasInjectedFault && isReached) return;
  if (entry !== undefined && stage.hasInjectedFault) {
    const isCutOff = !stage.listReachable().includes(entry.point.victim);
    const next = probes[(entry.firstEnding + entry.tries) % probes.length]!;
    const ending = isCutOff ? successorProbe : next;
    await director.beginEnding();
    if (!isCutOff && (await recoverIfUnusual(stage))) return;
    const { chosen } = stage.run.clients;
    const writes = chosen.length;
    await runProbe(stage, scenario, ending, entry.point.victim);
    // A recovery costs as much as all the rest, and a cluster that has just served clients is seldom stuck.
    const hasServed = ending.length > 0 && chosen.length > writes;
    if (hasServed && stage.random.chance(evenChancePercent)) return;
  }
  await recoverFromScenario(stage, scenario);
}

const nameKind = ({ fault, releaseAfter }: InjectionCase): string =>
  `${fault} ${releaseAfter !== undefined}`;
const namePlan = (point: InjectionCase): string => `${nameKind(point)} ${point.situation}`;

function enqueue({ untried }: Scene, entry: Entry): void {
  untried.getOrInsert(nameKind(entry.point), []).push(entry);
}
