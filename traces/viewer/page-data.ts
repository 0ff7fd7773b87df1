/** The data of a page, to show a run step by step, and the text at its top: the answer first. */

import type { Explanation } from "../explain/explanation.ts";
import { sentencesOf } from "../explain/text.ts";
import type { Trace } from "../formats/document.ts";
import type { History } from "../history/history.ts";
import type { Moment } from "../history/moments.ts";
import { storyOf } from "../history/views.ts";
import type { LogStory } from "../history/views.ts";
import { loggedRun } from "../trace/logged-run.ts";
import type { LoggedRun } from "../trace/logged-run.ts";
import type { Story } from "../trace/story.ts";
import { titleOf } from "../trace/tell.ts";

export type RunData =
  | { readonly kind: "trace"; readonly trace: Trace; readonly frame?: Frame }
  | { readonly kind: "logs"; readonly explanation: Explanation; readonly run: LoggedRun; readonly frame?: Frame };

/** What a page among others says of its trace, and the way to the others. */
export interface Frame {
  readonly title?: string;
  readonly says?: string;
  readonly links?: readonly PageLink[];
  /** The path of the trace's JSON file, for the replay command. */
  readonly jsonPath?: string;
}

export interface PageLink {
  readonly text: string;
  readonly href: string;
}

/** For logs: their explanation, and the steps of its episodes. */
export function explainedRun(history: History, explanation: Explanation): Extract<RunData, { kind: "logs" }> {
  const story = storyOf(history);
  return { kind: "logs", explanation, run: loggedRun(story, shownOf(story)) };
}

/** Lines; a drawing of more would be unreadable. */
const linesMax = 10_000;
const around = 20;

/** All lines, or those around elections, from the first on, as many as fit. */
function shownOf({ moments: { all }, facts }: LogStory): readonly Moment[] {
  if (all.length <= linesMax) return all;
  const shown = new Set<Moment>();
  for (const {
    moment: { position },
  } of facts) {
    const own = all.slice(Math.max(0, position - around), position + around);
    for (const moment of own.slice(0, linesMax - shown.size)) shown.add(moment);
  }
  return all.filter((moment) => shown.has(moment));
}

/** The step of a log line; of a line that is not shown, the last step before it in its file. */
export function stepAt({ moments }: Story, file: string, line: number): number {
  let [found, nearest] = [0, -1];
  for (const { at, lines } of moments) {
    for (const { place } of lines) {
      if (place?.file !== file || place.line > line || place.line <= nearest) continue;
      [found, nearest] = [at, place.line];
    }
  }
  return found;
}

export interface Head {
  readonly title: string;
  /** The other sentences, each with a label; "": none. */
  readonly says: readonly { readonly label: string; readonly text: string }[];
  /** What the page is about. */
  readonly about: string;
  readonly links?: readonly PageLink[];
}

export const headOf = (data: RunData): Head =>
  data.kind === "trace" ? ofTrace(data.trace, data.frame) : { ...ofLogs(data.explanation), links: data.frame?.links ?? [] };

function ofLogs(explanation: Explanation): Head {
  const { members } = explanation;
  const [first, ...says] = sentencesOf(explanation);
  const names = members.map(({ name, version }) =>
    version === null ? name : `${name} (etcd ${version})`,
  );
  return {
    title: first?.text ?? "",
    says,
    about: `From the logs of ${names.join(", ")}`,
  };
}

function ofTrace(trace: Trace, frame?: Frame): Head {
  const { scenario, steps, reason, property, members } = trace;
  const network = trace.network.delay === "sync" ? "prompt network" : `delay ${trace.network.delay ?? "without limit"}`;
  const why = reason.replace(`${property}: `, "");
  const isNamed = members.some(({ name }) => why.startsWith(name));
  const finding = `${isNamed ? why.charAt(0) : why.charAt(0).toUpperCase()}${why.slice(1)}.`;
  const texts = frame?.says === undefined ? [finding] : [frame.says, finding];
  return {
    title: frame?.title ?? titleOf(trace),
    says: texts.map((text) => ({ label: "", text })),
    links: frame?.links ?? [],
    about: `${scenario}, ${network}, ${steps.length} steps`,
  };
}

/** Invisible characters, and those that turn or break a line, are shown by their code. */
export const visible = (text: string): string =>
  text.replaceAll(
    // eslint-disable-next-line no-control-regex -- these are the characters that are meant
    /[\u0000-\u001f\u007f-\u009f\u00ad\u200b-\u200f\u2028-\u202f\u2060-\u206f\ufeff\ufff9-\ufffb]/g,
    (character) =>
      `\u27e8U+${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}\u27e9`,
  );
