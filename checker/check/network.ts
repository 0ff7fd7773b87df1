/** Networks in words, and what is known of a question on another network than its own. */

import type { Regime } from "../../model/cluster/regime.ts";
import { scenarios } from "../../model/cluster/scenarios.ts";
import type { Scenario } from "../../model/cluster/scenarios.ts";
import type { Result } from "../../traces/formats/document.ts";
import { same } from "../../traces/formats/parse-json.ts";
import { progressPropertyNamed } from "../properties/properties.ts";

/**
 * The network of every question about elections and time, unless one is given: `check`, `compare`, `odds` and
 * `links` then have the same answer.
 */
export const instant = { delay: "sync" } as const;

/** What messages may do, in words that differ for each value of `--delay`. */
export function networkText({ network: { delay, order, loss, dup, skew } }: Regime): string {
  return [
    delay === "sync"
      ? "instant messages"
      : delay === "async"
        ? "messages take any time"
        : delay === 0
          ? "messages race with ticks"
          : delay === "lockstep" ? "lockstep network" : `messages up to ${delay} tick${delay === 1 ? "" : "s"} late`,
    ...(order === "any" ? ["in any order"] : []),
    ...(loss > 0 ? [`${loss} may be lost`] : []),
    ...(dup > 0 ? [`${dup} may arrive twice`] : []),
    ...(skew === 1 ? [] : [skew === "async" ? "clocks run freely" : `clocks up to ${skew} ticks apart`]),
  ].join(", ");
}

/** Of elections, in etcd's own terms. */
export const timingText = ({ tickMs, electionTick }: Pick<Scenario, "tickMs" | "electionTick">): string =>
  `heartbeat ${tickMs} ms, timeout ${tickMs * electionTick} ms`;

/* Long searches have shown which answers differ if messages race with ticks: test/searches/network.test.ts */

const ofDepositions = ["Elections", "StepDowns", "Disruptions"];
const all = [...ofDepositions, "ElectionRounds", "TimeToStableLeader", "EventuallyStableLeader"];

/** From the scenario rejoin: what holds with instant messages only. */
export const onlyIfInstant: Readonly<Record<string, readonly string[]>> = {
  "etcd-3.1.4+lead-fix": ofDepositions,
  "etcd-3.4": ofDepositions,
  "etcd-3.4+prevote": all,
  "etcd-3.5": all.filter((name) => name !== "Disruptions"),
};

/** From the scenario partition, what holds with instant messages also holds with messages a tick late. */
export const alsoIfLate: Readonly<Record<string, readonly string[]>> = {
  "etcd-3.4+prevote": ["StepDowns", "ElectionRounds", "EventuallyStableLeader"],
};

/** Says what is known of these results, of one variant on one network, on another network; null: nothing. */
export function answerElsewhere(results: readonly Result[], scenario: Scenario): string | null {
  const [first] = results;
  const known = scenarios.find(({ name }) => name === first?.scenario);
  if (first === undefined || !same(scenario, known)) return null;
  const { order, loss, dup, skew, delay } = first.network;
  const prompt = delay === "sync";
  if (order === "any" || loss + dup > 0 || skew !== 1 || (delay !== 0 && !prompt)) return null;
  if (scenario.name === "partition") return ifLate(results);
  return scenario.name === "rejoin" ? ifOther(results, prompt) : null;
}

const isIn = (table: typeof onlyIfInstant, { variant, property }: Result): boolean =>
  table[variant]?.includes(progressPropertyNamed(property)?.finding ?? "") === true;

function ifLate(results: readonly Result[]): string | null {
  const isAll = results.every((result) => result.verdict === "holds" && isIn(alsoIfLate, result));
  return isAll
    ? "The same holds with messages up to a tick late (--delay 1; recorded: it takes some minutes to prove)."
    : null;
}

function ifOther(results: readonly Result[], isInstant: boolean): string | null {
  // What is bounded may still exceed the number that the user gave.
  const isLimited = ({ property }: Result): boolean =>
    typeof progressPropertyNamed(property)?.max === "number";
  const differing = results
    .filter((result) => isIn(onlyIfInstant, result))
    .filter((one) => (isInstant ? one.verdict === "holds" : one.verdict === "violated" && !isLimited(one)))
    .map(({ property }) => property);
  if (differing.length === 0) return null;
  const names = differing.join(", ");
  const isOne = differing.length === 1;
  return isInstant
    ? `If messages race with ticks (--delay 0), ${names} ${isOne ? "is" : "are"} violated ` +
        "(recorded: it takes a minute to find)."
    : `With instant messages (--network sync), ${names} ${isOne ? "holds" : "hold"}.`;
}
