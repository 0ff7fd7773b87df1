/** One question has one answer, whichever command it is asked with. */

import assert from "node:assert/strict";
import test from "node:test";

import { networkText, onlyIfInstant } from "../../checker/check/network.ts";
import { lanRegime, overrideConfig } from "../../model/cluster/regime.ts";
import type { ComparisonRow } from "../../traces/formats/document.ts";
import { stored } from "../figures.ts";
import { quorate } from "../commands/in-process.ts";

test("check, compare and odds name the same network and timing first, and agree", async () => {
  const variant = "etcd-3.4+prevote";
  const shared = "instant messages, heartbeat 300 ms, timeout 1500 ms";
  const checked = await quorate("check", variant, "--property", "EventuallyStableLeader,TimeToStableLeader", "--quiet");
  const compared = await quorate("compare", variant, "--quiet");
  const odds = await quorate("odds", variant);
  const firstOf = ({ out }: typeof odds): string => out.split("\n")[0] ?? "";
  assert.equal(firstOf(checked), `${variant}, rejoin, ${shared}`);
  assert.equal(firstOf(compared), `From rejoin, ${shared}`);
  assert.equal(firstOf(odds), `${variant}, rejoin, ${shared}`);
  assert.match(checked.out, /EventuallyStableLeader +holds: every execution comes to a leader that stays\n/);
  assert.match(checked.out, /TimeToStableLeader +holds: at most 10 ticks\n/);
  assert.match(checked.out, /If messages race with ticks \(--delay 0\), EventuallyStableLeader, Ticks are violated/);
  assert.match(compared.out, /seconds, worst +3\.0\nEventuallyStableLeader +holds\n/);
});

test("safety is searched where messages race with ticks, also beside other questions", async () => {
  const { out } = await quorate("check", "etcd-3.4", "--property", "ElectionSafety,TimeToStableLeader", "--max-states", "2000", "--quiet");
  assert.match(out, /^etcd-3\.4, rejoin, messages race with ticks, .*\n {2}ElectionSafety /);
  assert.match(out, /\netcd-3\.4, rejoin, instant messages, .*\n {2}Ticks /);
});

test("no two networks have the same words", () => {
  const delays = (["sync", "async", 0, 1, 2] as const).map((delay) => ({ delay }));
  const texts = delays.flatMap((delay) =>
    [{}, { order: "any" }, { loss: 1 }, { dup: 1 }, { skew: 2 }, { skew: "async" }].map((more) =>
      networkText(overrideConfig(lanRegime, { ...delay, ...(more as object) })),
    ),
  );
  assert.equal(new Set(texts).size, texts.length);
});

test("what is said of another network is what the long searches found", () => {
  const { rows } = stored("incident");
  const unboundedIn = (row: ComparisonRow | undefined): readonly string[] => [
    ...(row?.elections === "unbounded" ? ["Elections"] : []),
    ...(row?.stepDowns === "unbounded" ? ["StepDowns"] : []),
    ...(row?.disruptions === "unbounded" ? ["Disruptions"] : []),
    ...(row?.rounds === "unbounded" ? ["ElectionRounds"] : []),
    ...(row?.ticks === "unbounded" ? ["TimeToStableLeader"] : []),
    ...(row?.eventuallyStableLeader === "violated" ? ["EventuallyStableLeader"] : []),
  ];
  for (const variant of new Set(rows.map((row) => row.variant))) {
    const own = (isInstant: boolean): ComparisonRow | undefined =>
      rows.find(({ variant: name, network }) => name === variant && network.delay === "sync" === isInstant);
    const before = unboundedIn(own(true));
    const differing = unboundedIn(own(false)).filter((name) => !before.includes(name));
    assert.deepEqual(onlyIfInstant[variant] ?? [], differing, variant);
  }
});
