/**
 * Follows one run of a scenario. It lists the faults that could be injected at each step, and injects
 * the one fault that this run was given.
 *
 * To come back to a step in a later run, we name it by its input, its member and a counter:
 *
 *     propose>1 #1,  write>1 #1,  Append 1>2 #1,  write>2 #1,  Append 1>3 #1, …
 *
 * Such a name is an *injection point*. Unlike the position of a step, it usually means the same if the
 * library has other options, or if its threads run in another order. So every run can use new options,
 * and discovers further cases on its way to its own.
 */

import { classifyEffects } from "#checker/real-code/random/coverage-keys.ts";
import { FollowUps } from "#checker/real-code/random/follow-ups.ts";
import type { PlannedStep } from "#checker/real-code/random/nemesis.ts";
import { restartMember } from "#checker/real-code/random/requests.ts";
import type { Observation } from "#checker/real-code/run/observation.ts";
import { evenChancePercent } from "#checker/core/random.ts";
import {
  faultDefinitions,
  listEnabledInjectedFaults,
  type InjectedFaultName,
  type ExecutedStep,
} from "./faults.ts";
import type { ScenarioDriver } from "./scenario-driver.ts";

/** One fault on one member at one step. */
export interface InjectionCase {
  readonly point: string;
  /** The coverage key of the step (see `ExecutedStep`). */
  readonly coverageKey: string;
  readonly fault: InjectedFaultName;
  readonly target: number;
  /** For a fault that delays work: the work resumes after this many further steps of the target. */
  readonly releaseAfter?: number;
}

/** Beyond this many steps of one kind, such as heartbeats, only those that change a member are injection points. */
const maxRepetitions = 4;
/** The largest `releaseAfter` within a scenario. During the probe, a delay may last twice as long. */
const maxDelaySteps = 6;
const maxStepsBetweenFaults = 30;

export class FaultInjector {
  /** The cases that this run has come across. */
  readonly discoveredCases: InjectionCase[] = [];

  readonly #faults: readonly InjectedFaultName[];
  /** How many steps of each kind the run has taken. */
  readonly #stepCounts = new Map<string, number>();
  /** The steps since the last one that changed a member. Taking one of them again is nothing new. */
  readonly #stepsSinceChange = new Set<string>();
  #isProbing = false;

  #releaseAfter: number | undefined;
  #targetStepsSinceFault = 0;
  #hasReleased = false;

  /** Counts down to the second fault. It is negative if none is due any more. */
  #stepsToSecondFault = Infinity;
  #hasInjectedSecondFault = false;
  /** The members that lose power when the scenario ends, each with the command for that. */
  readonly #finalRestarts = new Map<number, "restart" | "tornRestart">();

  /**
   * @param plannedCase - Null for a run that only discovers cases.
   * @param addsSecondFault - Whether a random fault follows the planned one, a few steps later.
   */
  constructor(
    private readonly driver: ScenarioDriver,
    private readonly plannedCase: InjectionCase | null,
    private readonly addsSecondFault: boolean,
  ) {
    this.#faults = listEnabledInjectedFaults(driver.isEnabled);
    this.#releaseAfter = plannedCase?.releaseAfter;
  }

  /** Whether the planned case has happened in full. A run with other options may never get to its point. */
  get hasTriedCase(): boolean {
    const needsRelease = this.plannedCase?.releaseAfter !== undefined;
    return this.driver.hasInjectedFault && (!needsRelease || this.#hasReleased);
  }

  /**
   * Starts to intercept the steps. If the adapter reports its jobs, we stall every member. The driver
   * then finishes each job as a step of its own, which makes it an injection point.
   */
  async endSetup(): Promise<void> {
    const { driver } = this;
    for (const member of driver.isEnabled("finish") ? driver.members : [])
      if (!driver.run.stalled.has(member)) await driver.takeStep("stall", member);
    driver.interceptor = this.#intercept;
  }

  /** Prepares for the probe (probes.ts), by carrying out the final restarts. */
  async endScenario(): Promise<void> {
    const { driver } = this;
    const { run, random } = driver;
    this.#isProbing = true;

    // The steps of a probe differ from run to run, so we cannot list its cases. We pick a delay at random.
    const releasesInProbe =
      this.plannedCase!.releaseAfter === undefined && random.chance(evenChancePercent);
    this.#releaseAfter = releasesInProbe
      ? this.#targetStepsSinceFault + 1 + random.drawInteger(2 * maxDelaySteps)
      : undefined;

    for (const id of driver.members) {
      const { jobs, isStopped } = run.states[id]!;
      const restart = this.#finalRestarts.get(id) ?? (isStopped ? "restart" : undefined);
      // Without further faults to come, a stall would only cost an extra step for each job.
      const hasNeedlessStall =
        driver.isEnabled("finish") && jobs.length === 0 && this.#stepsToSecondFault < 0;
      if (restart !== undefined) await restartMember(driver, restart, id);
      else if (hasNeedlessStall) await driver.takeStep("sync", id);
    }
  }

  readonly #intercept = async (step: PlannedStep, take: () => Promise<void>): Promise<void> => {
    // Only the steps before the fault are injection points, so we save the time to name the others.
    const kind = this.driver.hasInjectedFault ? "" : nameStep(step);
    const count = (this.#stepCounts.get(kind) ?? 0) + 1;
    const point = `${kind} #${count}`;
    const due = this.#findDueCase(point, step);
    const timing = due && faultDefinitions[due.fault].timing;

    if (due && timing !== "after") await this.#inject(due, step);
    if (timing === "instead") return;
    const observed = await this.#observe(step, take);
    if (timing === "before") await this.#completeFault(due!);

    const isIdleTick = !observed.hadEffect && !observed.message && !observed.job;
    if (isIdleTick) return;
    this.#stepCounts.set(kind, count);
    if (!this.driver.hasInjectedFault) this.#discoverCases(kind, count, observed);

    if (timing === "after") await this.#inject(due!, step);
    else await this.#countDelay(observed);
  };

  #findDueCase(point: string, step: PlannedStep): InjectionCase | undefined {
    const { driver, plannedCase } = this;
    if (!driver.hasInjectedFault) return plannedCase?.point === point ? plannedCase : undefined;
    if (step.op === "tick" || this.#stepsToSecondFault-- !== 0) return undefined;

    // The step has not been taken yet, so we assume that it has every effect.
    const effects = { changedState: true, hadEffect: true, mayWriteToDisk: true };
    return driver.random.pick(this.#listCases(point, { ...step, ...effects, coverageKey: "" }));
  }

  async #observe(step: PlannedStep, take: () => Promise<void>): Promise<ExecutedStep> {
    const { driver } = this;
    const { states, network, observations } = driver.run;
    const [before, sentBefore] = [states[step.member], network.sent.length];
    await take();

    const observation = observations.at(-1)!;
    const changedState = states[step.member] !== before;
    const servedClient = Object.keys(observation.clientEvents).length > 0;
    return {
      ...step,
      changedState,
      hadEffect: changedState || servedClient || network.sent.length > sentBefore,
      mayWriteToDisk: driver.isEnabled("finish") ? startsDiskWrite(observation) : changedState,
      coverageKey: driver.hasInjectedFault ? "" : computeCoverageKey(step, observation),
    };
  }

  /**
   * Lists the cases at a step, unless the step only repeats an earlier one. While no member changes,
   * each round of heartbeats is like the last, and a fault there would have the same effect.
   */
  #discoverCases(kind: string, count: number, step: ExecutedStep): void {
    let replyDepth = 0;
    for (let cause = step.message; cause !== undefined; cause = cause.answers) replyDepth += 1;
    const key = `${kind} ${replyDepth} ${step.hadEffect}`;

    if (!this.#stepsSinceChange.has(key) && (step.changedState || count <= maxRepetitions))
      this.discoveredCases.push(...this.#listCases(`${kind} #${count}`, step));
    if (step.changedState) this.#stepsSinceChange.clear();
    else this.#stepsSinceChange.add(key);
  }

  #listCases(point: string, step: ExecutedStep): InjectionCase[] {
    const { coverageKey } = step;
    const cases: InjectionCase[] = [];
    for (const fault of this.#faults)
      for (const target of faultDefinitions[fault].selectTargets(step, this.driver))
        cases.push({ point, coverageKey, fault, target });
    return cases;
  }

  async #inject({ fault, target }: InjectionCase, step: PlannedStep): Promise<void> {
    const { driver } = this;
    const { random } = driver;
    this.#hasInjectedSecondFault = driver.hasInjectedFault;
    if (!driver.hasInjectedFault) {
      driver.followUp = new FollowUps(driver).tryFollowUp;
      this.#stepsToSecondFault = this.addsSecondFault
        ? random.drawInteger(maxStepsBetweenFaults)
        : -1;
    }
    driver.hasInjectedFault = true;
    driver.usedFeatures.push(`sweep/${fault}`);

    const { inject, finalRestart } = faultDefinitions[fault];
    await this.#withoutIntercepting(() => inject(driver, target, step));
    if (finalRestart && random.chance(finalRestart.percent))
      this.#finalRestarts.set(target, finalRestart.op);
  }

  #completeFault({ fault, target }: InjectionCase): Promise<void> {
    return this.#withoutIntercepting(() =>
      faultDefinitions[fault].afterStep?.(this.driver, target),
    );
  }

  /** The steps that make up a fault are not injection points themselves. */
  async #withoutIntercepting(takeSteps: () => unknown): Promise<void> {
    this.driver.interceptor = null;
    await takeSteps();
    this.driver.interceptor = this.#intercept;
  }

  /**
   * While a fault delays work, each step of its target is a new case: the work could resume right
   * after it. The steps of other members commute with that, so they add no cases.
   */
  async #countDelay({ member, hadEffect }: ExecutedStep): Promise<void> {
    const { driver, plannedCase } = this;
    if (!driver.hasInjectedFault || this.#hasReleased) return;
    const { fault, target } = plannedCase!;
    if (!faultDefinitions[fault].variesDelay || member !== target || !hadEffect) return;

    const releaseAfter = (this.#targetStepsSinceFault += 1);
    if (!this.#isProbing && !this.#hasInjectedSecondFault && releaseAfter <= maxDelaySteps)
      this.discoveredCases.push({ ...plannedCase!, releaseAfter });
    if (releaseAfter !== this.#releaseAfter) return;

    this.#hasReleased = true;
    driver.usedFeatures.push("sweep/release");
    await driver.releaseJobs();
  }
}

/** For example, "Append 1>2" for a message, "write>2" for a job, and "propose>1" for a request. */
function nameStep({ op, member, message, job }: PlannedStep): string {
  const input = message ? `${message.type} ${message.from}` : (job?.kind ?? op);
  return `${input}>${member}`;
}

const startsDiskWrite = ({ step, after }: Observation): boolean =>
  after.jobs.some(({ kind, cause }) => kind !== "apply" && cause === step);

/** For example, a reply that starts a joint configuration gets another key than one that only commits a write. */
function computeCoverageKey({ op, message, job }: PlannedStep, observation: Observation): string {
  const { member, after } = observation;
  const isJoint = Boolean(after.outgoing?.length);
  const isVoter = after.voters?.includes(member);
  return `${message?.type ?? job?.kind ?? op} ${classifyEffects(observation)} ${isJoint} ${isVoter}`;
}
