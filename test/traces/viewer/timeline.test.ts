/** Tests the arrows, lanes, rows and colours that the viewer derives from a trace. */

import assert from "node:assert/strict";
import test from "node:test";

import * as culori from "culori";

import { buildTraceTimeline } from "../../../traces/timeline/build.ts";
import { buildMemberLanes } from "../../../traces/viewer/sequence-diagram.tsx";
import { escapeInvisibleCharacters } from "../../../traces/viewer/page-data.ts";
import { searchSteps } from "../../../traces/viewer/run-view.tsx";
import { followerBandOpacityPercent, termColours } from "../../../traces/viewer/icons.tsx";
import { buildTimelineRows } from "../../../traces/viewer/timeline.tsx";
import { foundFrom, lengthened } from "./traces.ts";

/** Returns the smallest CIE76 distance under normal vision and the three kinds of colour blindness. */
function minPerceivedDistance(a: string, b: string): number {
  const distance = culori.differenceCie76();
  const filters = [
    culori.filterDeficiencyProt(),
    culori.filterDeficiencyDeuter(),
    culori.filterDeficiencyTrit(),
  ];
  return Math.min(
    distance(a, b),
    ...filters.map((filter) => distance(filter(culori.rgb(a)!), filter(culori.rgb(b)!))),
  );
}

const deposed = foundFrom("etcd-3.1.4", "StepDowns:1");
const lasso = foundFrom("etcd-3.1.4+no-check-quorum", "EventuallyStableLeader");

test("each delivered message has an arrow from the step that sent it", async () => {
  const trace = await deposed;
  const { arrows, moments } = buildTraceTimeline(trace);
  const delivered = trace.steps.filter(({ action }) => action.kind === "deliver");
  const ended = arrows.filter(({ fate }) => fate === "delivered" || fate === "ignored");
  assert.equal(ended.length, delivered.length);
  for (const { from, to, type, term, sentAt, endsAt } of ended) {
    assert.ok(endsAt !== null && sentAt < endsAt);
    const sent = moments[sentAt]?.step?.sent ?? [];
    assert.ok(sent.some((one) => one.to === to && one.type === type && (one.term ?? 0) === term));
    assert.equal(moments[sentAt]?.member, from);
    assert.equal(moments[endsAt]?.member, to);
  }
});

test("a vote request is shown as ignored if and only if it gets no response", async () => {
  const { arrows, moments } = buildTraceTimeline(await deposed);
  const requests = arrows.filter(({ type, endsAt }) => type === "MsgVote" && endsAt !== null);
  assert.ok(requests.some(({ fate }) => fate === "ignored"));
  for (const { fate, endsAt, from } of requests) {
    const sent = moments[endsAt ?? -1]?.step?.sent ?? [];
    assert.equal(
      fate === "delivered",
      sent.some(({ to }) => to === from),
    );
  }
});

test("in etcd 3.1.4 the deposed leader treats the rejoined member as a false leader", async () => {
  const story = buildTraceTimeline(await deposed);
  const moment = story.moments.find(({ facts }) => facts.length > 0);
  const at = moment?.at;
  assert.deepEqual(
    moment?.facts.map(({ kind, member }) => [kind, member]),
    [
      ["deposed", "sn-2"],
      ["falseLead", "sn-2"],
    ],
  );
  const lane = buildMemberLanes(story).find(({ name }) => name === "sn-2");
  const lead = lane?.leads.find(({ from }) => from === at)?.value;
  assert.deepEqual(lead, { lead: "mn-1", isFalse: true, hasLease: true });
  assert.equal(lane?.leads[0]?.value.isFalse, false);
});

test("the bands of a lane are contiguous and match the member's states", async () => {
  const story = buildTraceTimeline(await deposed);
  for (const { name, bands } of buildMemberLanes(story)) {
    assert.equal(bands[0]?.from, -1);
    assert.equal(bands.at(-1)?.to, story.moments.length);
    for (const [i, { from, value }] of bands.entries()) {
      if (i > 0) assert.equal(from, bands[i - 1]?.to);
      const fields = from < 0 ? story.initial.get(name) : story.moments[from]?.after.get(name);
      assert.equal(value.term, fields?.term);
      assert.equal(value.role, fields?.role);
    }
  }
});

test("a lasso ends with exactly two iterations of its cycle", async () => {
  const trace = await lasso;
  const { loop, moments } = buildTraceTimeline(trace);
  assert.ok(loop !== null && trace.loop !== undefined);
  assert.equal(loop.from, trace.loop);
  assert.equal(loop.from + 2 * loop.lap, moments.length);
});

test("every step belongs to exactly one row", async () => {
  for (const story of [
    buildTraceTimeline(lengthened(await deposed, 500)),
    buildTraceTimeline(await lasso),
  ]) {
    const count = story.moments.length;
    assert.equal(buildTimelineRows(story, true).length, count);
    const rows = buildTimelineRows(story, false);
    const held = rows.flatMap(({ at, to }) =>
      Array.from({ length: to - at + 1 }, (_, one) => at + one),
    );
    assert.deepEqual(
      held,
      story.moments.map(({ at }) => at),
    );
    assert.ok(rows.length < count / 2);
  }
});

test("searches log lines case-insensitively", async () => {
  const story = buildTraceTimeline(await deposed);
  const found = searchSteps(story, "LEASE IS NOT EXPIRED");
  assert.ok(found.length > 0);
  for (const at of found) {
    assert.match(JSON.stringify(story.moments[at]?.lines), /lease is not expired/);
  }
});

test("the colours of neighbouring terms differ for every kind of colour vision", () => {
  const after = (at: number): string => termColours[at % termColours.length] ?? "#000000";
  for (const ground of ["#ffffff", "#14171c"]) {
    for (const [i, colour] of termColours.entries()) {
      for (const ahead of [1, 2]) {
        assert.ok(
          minPerceivedDistance(colour, after(i + ahead)) > 15,
          `${colour} ${after(i + ahead)}`,
        );
        const band = (one: string): string =>
          culori.formatHex(culori.interpolate([ground, one])(followerBandOpacityPercent / 100));
        assert.ok(
          minPerceivedDistance(band(colour), band(after(i + ahead))) > 7,
          `${colour} on ${ground}`,
        );
      }
    }
  }
});

test("shows invisible and bidirectional characters as code points", () => {
  assert.equal(escapeInvisibleCharacters("a\u0000b\u202ec\nd"), "a⟨U+0000⟩b⟨U+202E⟩c⟨U+000A⟩d");
  assert.equal(escapeInvisibleCharacters("plain, é, 日本"), "plain, é, 日本");
});
