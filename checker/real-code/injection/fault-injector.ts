/**
 * Follows one run of the sweep. It names each step of the scenario, notes which faults could strike there, and
 * strikes with the one that it was given. For example:
 *
 *     propose>1 #1, write>1 #1, Append 1>2 #1, write>2 #1, Append 1>3 #1, …
 *
 * Such a name is a *moment*. Names, unlike numbers, mostly mean the same with other options of the library, and if
 * its threads run in another order. So each run can draw new options, and none is spent on scouting.
 */

import type { Observation } from "#checker/real-code/run/run.ts";
import { FollowUps } from "#checker/real-code/random/follow-ups.ts";
import type { PlannedStep } from "#checker/real-code/random/nemesis.ts";
import { classifyEffects } from "#checker/real-code/random/coverage-keys.ts";
import { evenChancePercent } from "#checker/core/random.ts";
import {
  listEnabledInjectedFaults,
  faultDefinitions,
  type InjectionPoint,
  type InjectedFaultName,
} from "./faults.ts";
import type { ScenarioDriver } from "./scenario-driver.ts";

/** One way in which a fault can strike. */
export interface InjectionCase {
  readonly moment: string;
  /** That of its step. */
  readonly situation: string;
  readonly fault: InjectedFaultName;
  readonly victim: number;
  /** What the fault holds back is released after this many further steps of its victim. */
  readonly releaseAfter?: number;
}

/** Later steps of one kind, such as heartbeats or the pieces of a snapshot, are moments only if they change a member. */
const maxRepetitions = 4;
/** The most steps before a release in the scenario. An ending may take twice as many. */
const maxHeldSteps = 6;
const maxStepsBetweenFaults = 30;

export class FaultInjector {
  /** The points that this run has passed. */
  readonly points: InjectionCase[] = [];

  readonly #faults: readonly InjectedFaultName[];
  #releaseAfter: number | undefined;
  #hasReleased = false;
  /** The victim's steps since the fault. */
  #heldSteps = 0;
  /** The members that restart once the scenario is over. */
  readonly #doomed = new Set<number>();
  #hasStruckTwice = false;
  #stepsToSecondFault = Infinity;
  #isInEnding = false;
  readonly #counts = new Map<string, number>();
  /** The steps since the last one that has changed a member. */
  readonly #seen = new Set<string>();

  /** @param strikesTwice - Whether a random fault follows that of the point. */
  constructor(
    private readonly stage: ScenarioDriver,
    readonly point: InjectionCase | null,
    private readonly strikesTwice: boolean,
  ) {
    this.#faults = listEnabledInjectedFaults(stage.isEnabled);
    this.#releaseAfter = point?.releaseAfter;
  }

  /** Whether all that the point names has happened. */
  get hasTriedPoint(): boolean {
    return (
      this.stage.hasInjectedFault && (this.point!.releaseAfter === undefined || this.#hasReleased)
    );
  }

  /** Members that list their jobs are stalled, so that the end of each job is a moment too. */
  async beginScenario(): Promise<void> {
    const { stage } = this;
    for (const member of stage.isEnabled("finish") ? stage.members : [])
      if (!stage.run.stalled.has(member)) await stage.takeStep("stall", member);
    stage.direct = this.#direct;
  }

  /** The steps of an ending differ from run to run, so a release there is drawn. */
  async beginEnding(): Promise<void> {
    const { stage } = this;
    const { run, random } = stage;
    this.#isInEnding = true;
    const releases = this.point!.releaseAfter === undefined && random.chance(evenChancePercent);
    this.#releaseAfter = releases
      ? this.#heldSteps + 1 + random.drawInteger(2 * maxHeldSteps)
      : undefined;

    for (const id of stage.members) {
      const { jobs, isStopped } = run.states[id]!;
      const isIdle = stage.isEnabled("finish") && jobs.length === 0 && this.#stepsToSecondFault < 0;
      if (isStopped || this.#doomed.has(id)) await stage.takeStep("restart", id);
      else if (isIdle) await stage.takeStep("sync", id);
    }
  }

  readonly #direct = async (input: PlannedStep, take: () => Promise<void>): Promise<void> => {
    // Only the steps before the fault are moments, and names take time.
    const kind = this.stage.hasInjectedFault ? "" : nameInput(input);
    const count = (this.#counts.get(kind) ?? 0) + 1;
    const moment = `${kind} #${count}`;
    const due = this.#findDuePoint(moment, input);
    const when = due && faultDefinitions[due.fault].when;

    if (when === "before" || when === "instead") await this.#strike(due!, input);
    if (when === "instead") return;
    const step = await this.#observe(input, take);
    // An idle tick is no step of the scenario.
    if (!step.hasEffect && !step.message && !step.job) return;

    this.#counts.set(kind, count);
    if (
      !this.stage.hasInjectedFault &&
      (step.changes || count <= maxRepetitions) &&
      this.#isNew(kind, step)
    )
      this.points.push(...this.#listPoints(moment, step));
    if (step.changes && !this.stage.hasInjectedFault) this.#seen.clear();

    if (when === "after") await this.#strike(due!, input);
    else await this.#followFault(step);
  };

  async #observe(input: PlannedStep, take: () => Promise<void>): Promise<InjectionPoint> {
    const { states, network, observations } = this.stage.run;
    const [before, sent] = [states[input.member], network.sent.length];
    await take();
    const changes = states[input.member] !== before;
    const answersClient = Object.keys(observations.at(-1)!.clientEvents).length > 0;
    const hasEffect = changes || answersClient || network.sent.length > sent;
    const situation = this.stage.hasInjectedFault ? "" : nameSituation(input, observations.at(-1)!);
    const writes = this.stage.isEnabled("finish") ? beginsWrite(observations.at(-1)!) : changes;
    return { ...input, changes, hasEffect, writes, situation };
  }

  #findDuePoint(moment: string, input: PlannedStep): InjectionCase | undefined {
    if (!this.stage.hasInjectedFault) return this.point?.moment === moment ? this.point : undefined;
    if (input.op === "tick" || this.#stepsToSecondFault-- !== 0) return undefined;
    const step = { ...input, changes: true, hasEffect: true, writes: true, situation: "" };
    return this.stage.random.pick(this.#listPoints(moment, step));
  }

  /** A step is a repetition if it has come as far in its chain of answers before, and no member has changed since. */
  #isNew(kind: string, { message, hasEffect }: InjectionPoint): boolean {
    let depth = 0;
    for (let cause = message; cause !== undefined; cause = cause.answers) depth += 1;
    const { size } = this.#seen;
    return this.#seen.add(`${kind} ${depth} ${hasEffect}`).size > size;
  }

  #listPoints(moment: string, step: InjectionPoint): InjectionCase[] {
    const { situation } = step;
    const points: InjectionCase[] = [];
    for (const fault of this.#faults)
      for (const victim of faultDefinitions[fault].listVictims(step, this.stage))
        points.push({ moment, situation, fault, victim });
    return points;
  }

  /** While a fault lasts, each step of its victim may be its last. A release commutes with the steps of the others. */
  async #followFault({ member, hasEffect }: InjectionPoint): Promise<void> {
    const { stage, point } = this;
    if (
      !stage.hasInjectedFault ||
      this.#hasReleased ||
      !faultDefinitions[point!.fault].canBeReleased
    )
      return;
    if (member !== point!.victim || !hasEffect) return;

    const releaseAfter = (this.#heldSteps += 1);
    if (!this.#isInEnding && !this.#hasStruckTwice && releaseAfter <= maxHeldSteps)
      this.points.push({ ...point!, releaseAfter });
    if (releaseAfter !== this.#releaseAfter) return;

    this.#hasReleased = true;
    stage.usedFeatures.push("sweep/release");
    await stage.releaseJobs();
  }

  async #strike({ fault, victim }: InjectionCase, input: PlannedStep): Promise<void> {
    const { stage } = this;
    this.#hasStruckTwice = stage.hasInjectedFault;
    if (!stage.hasInjectedFault) {
      stage.followUp = new FollowUps(stage).tryFollowUp;
      this.#stepsToSecondFault = this.strikesTwice
        ? stage.random.drawInteger(maxStepsBetweenFaults)
        : -1;
    }
    stage.hasInjectedFault = true;
    stage.usedFeatures.push(`sweep/${fault}`);

    // The steps of a fault are no moments.
    stage.direct = null;
    const { strike, restartPercent = 0 } = faultDefinitions[fault];
    await strike(stage, victim, input);
    if (stage.random.chance(restartPercent)) this.#doomed.add(victim);
    stage.direct = this.#direct;
  }
}

const beginsWrite = ({ step, after }: Observation): boolean =>
  after.jobs.some(({ kind, cause }) => kind !== "apply" && cause === step);

/** The step that begins a joint configuration differs from one that only commits a write, for example. */
function nameSituation({ op, message, job }: PlannedStep, observation: Observation): string {
  const { member, after } = observation;
  const isJoint = Boolean(after.outgoing?.length);
  const isVoter = after.voters?.includes(member);
  return `${message?.type ?? job?.kind ?? op} ${classifyEffects(observation)} ${isJoint} ${isVoter}`;
}

function nameInput({ op, member, message, job }: PlannedStep): string {
  return `${message ? `${message.type} ${message.from}` : (job?.kind ?? op)}>${member}`;
}
