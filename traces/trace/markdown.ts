/** A trace as a story in Markdown, in the form of the incident's analysis, and as etcd's log lines. */

import type { Trace, TraceKind } from "../formats/document.ts";
import { narrate, quietText } from "./narrate.ts";
import type { Passage } from "./narrate.ts";
import { storyOfTrace, titleOf } from "./tell.ts";
import type { Fields } from "../history/life.ts";
import type { MembersAt, Story } from "./story.ts";

export function exportMarkdown(trace: Trace): string {
  const story = storyOfTrace(trace);
  const { initial, moments, loop } = story;
  let number = 0;
  let recorded = initial;
  const told = narrate(story).flatMap((passage): readonly string[] => {
    const { kind, at, to, says } = passage;
    const heading = headingAt(story, at);
    if (kind === "quiet") return [...heading, plain(says)];
    number += 1;
    const after = moments[to]?.after ?? recorded;
    const event = eventText(story, passage, `**${number}.**${timeText(trace, story, at)}`, recordBetween(recorded, after));
    recorded = after;
    return [...heading, ...event];
  });
  const sections = [
    `# ${plain(titleOf(trace))}`,
    settings(trace),
    `## ${findings[trace.kind]}`,
    plain(trace.reason),
    "## Start",
    `Record: ${plain(recordBetween(new Map(), initial))}`,
    loop === null ? "## Events" : "## Stem: how the cycle is reached",
    ...(moments.length === 0 ? ["Nothing happens."] : told),
  ];
  return `${sections.join("\n\n")}\n`;
}

const findings: Readonly<Record<TraceKind, string>> = {
  counterexample: "Why it is violated",
  lasso: "What the lasso shows",
  witness: "What the witness shows",
  walk: "What the walk shows",
};

function settings({ scenario, scenarioSettings, network, members, steps }: Trace): string {
  const { electionTick, tickMs } = scenarioSettings;
  return [
    `- scenario: ${plain(scenario)}; election timeout ${electionTick} ticks of ${tickMs} ms`,
    `- regime: ${network.delay === "sync" ? "prompt" : `delay ${network.delay}`}, order ${network.order}, loss ${network.loss}, ` +
      `dup ${network.dup}, skew ${network.skew}`,
    `- members: ${members.map(({ name, id }) => `${plain(name)} ${plain(id)}`).join(", ")}`,
    `- steps: ${steps.length}`,
  ].join("\n");
}

function headingAt(story: Story, at: number): readonly string[] {
  const { from, lap } = story.loop ?? { from: -1, lap: 0 };
  if (at === from + lap) return ["### Lap 2"];
  if (at !== from) return [];
  const repeated = `${lapText(story) ?? ""} Here it goes round twice.`;
  return ["## Loop: what then repeats for ever", repeated, "### Lap 1"];
}

function eventText(
  story: Story,
  { at, to, says }: Passage,
  heading: string,
  record: string,
): readonly string[] {
  const { moments } = story;
  const own = moments.slice(at, to + 1).filter(({ lines }) => lines.length > 0);
  const speakers = [...new Set(own.map(({ member }) => member))];
  const log = speakers.flatMap((speaker) => [
    `${speaker}:`,
    ...own.flatMap(({ member, lines }) =>
      member === speaker ? lines.map(({ text }) => `  ${text}`) : [],
    ),
  ]);
  const meanwhile = quietText(story, at, to);
  return [
    `${heading} ${plain(says)}`,
    ...(log.length === 0 ? [] : [codeBlock(log)]),
    ...(meanwhile === "" ? [] : [`Meanwhile: ${plain(meanwhile)}`]),
    `Record: ${plain(record)}`,
  ];
}

/** Where timers are free, ticks tell no time. */
function timeText({ network, scenarioSettings }: Trace, { moments }: Story, at: number): string {
  const tick = moments[at]?.tick ?? 0;
  const seconds = ((tick * scenarioSettings.tickMs) / 1000).toFixed(1);
  return network.timers === "free" ? "" : ` Tick ${tick} (${seconds} s):`;
}

/** Fenced by more backticks than any row contains. */
function codeBlock(lines: readonly string[]): string {
  const runs = lines.flatMap((line) => line.match(/`+/g) ?? []);
  const fence = "`".repeat(Math.max(3, ...runs.map((run) => run.length + 1)));
  return [fence + "text", ...lines, fence].join("\n");
}

/** Text that Markdown shows unchanged. */
const plain = (text: string): string => text.replaceAll(/[\\`*_{}[\]<>#|~&!$@]/g, "\\$&");

/** The "Record" lines of the incident's analysis: only what has changed. */
function recordBetween(before: MembersAt, after: MembersAt): string {
  const recordOf = ({ up, term, logTerm, index, lead }: Fields): readonly string[] =>
    Object.entries({ term, logterm: logTerm, index, lead: up === false ? "down" : lead }).map(
      ([field, value]) => `${field}: ${value ?? "none"}`,
    );
  const changed = [...after].flatMap(([name, fields]) => {
    const earlier = before.get(name);
    const old = earlier === undefined ? [] : recordOf(earlier);
    const news = recordOf(fields).filter((one) => !old.includes(one));
    return news.length === 0 ? [] : [`${name} (${news.join(", ")})`];
  });
  return changed.length === 0 ? "nothing changes" : changed.join(", ");
}

/** For a lasso: what comes back, and what differs each time; null: there is no cycle. */
function lapText({ loop, moments, initial }: Story): string | null {
  if (loop === null) return null;
  const membersAt = (count: number): MembersAt => moments[count - 1]?.after ?? initial;
  const [begins, ends] = [membersAt(loop.from), membersAt(loop.from + loop.lap)];
  const shifts = [...ends].map(([name, { term = 0 }]) => term - (begins.get(name)?.term ?? 0));
  const [shift = 0, ...others] = new Set(shifts);
  const isHigher = others.length > 0 ? "terms are higher" : `every term is ${shift} higher`;
  const terms = shift === 0 && others.length === 0 ? "" : `, except that ${isHigher}`;
  return `After each lap of ${loop.lap} steps the cluster is where the lap began${terms}.`;
}

/** Like `tick 12 mn-0: 4bc7141c11bf71da became leader at term 152`; each line ends in a newline. */
export const exportLog = (trace: Trace): string =>
  storyOfTrace(trace)
    .moments.flatMap(({ tick, member, lines }) =>
      lines.map(({ text }) => `tick ${tick} ${member}: ${text}\n`),
    )
    .join("");
