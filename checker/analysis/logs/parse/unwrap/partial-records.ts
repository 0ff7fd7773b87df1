/**
 * Joins the *partial records* into which a container runtime splits a long line. Read alone, the first of
 * these would name a second leader of term 2. containerd and CRI-O mark all parts but the last with P:
 *
 *     2026-05-04T10:00:30Z stderr P b2 became leader at term 2
 *     2026-05-04T10:00:30Z stderr F 1
 *
 * Docker ends only the last with a line break:
 *
 *     {"log":"b2 became leader at term 2","stream":"stderr","time":"2026-05-04T10:00:30Z"}
 *     {"log":"1\n","stream":"stderr","time":"2026-05-04T10:00:30Z"}
 */

import { inputLimits } from "#traces/util/input-limits.ts";
import type { Line, LineSink, LossSink } from "./sink.ts";

/** A row is `prefix + content + suffix`. Docker's content keeps its escapes, so two can simply be joined. */
interface ContainerRecord {
  /** Records of other streams can come between the parts of a line. */
  readonly stream: string;
  readonly prefix: string;
  readonly content: string;
  readonly suffix: string;
  readonly isPartial: boolean;
}

/** Before the time there may be the name of a file, as from grep. Further tags would follow a colon. */
const criPrefix = /^(.{0,300}?)\d{4}-\d\d-\d\dT\S{1,40} (stdout|stderr) ([PF])(?::\S*)?(?: |$)/;
const dockerPrefix = '{"log":"';
const dockerSuffix = /^","stream":"(stdout|stderr)",.*"time":"[^"]*"\}$/;

/** Docker splits a line after this many bytes. */
const dockerPartBytes = 16_384;

export class PartialRecordJoiner implements LineSink {
  /** The beginning of the unfinished line of each stream. */
  readonly #unfinished = new Map<string, ContainerRecord & { readonly number: number }>();
  #hasDockerLineBreaks = false;

  constructor(
    private readonly sink: LineSink,
    private readonly losses: LossSink,
  ) {}

  add(row: Line): void {
    const record = this.#parseDockerRecord(row.text) ?? this.#parseCriRecord(row.text);
    if (record === null) {
      this.sink.add(row);
      return;
    }

    const { stream, isPartial } = record;
    const start = this.#unfinished.get(stream) ?? { ...record, content: "", number: row.number };
    const { prefix, suffix, number } = start;
    const content = start.content + record.content;
    this.#unfinished.delete(stream);
    if (!isPartial) this.sink.add({ ...row, text: prefix + content + suffix, number });
    else if (content.length > inputLimits.lineCharacters)
      this.losses.addFragment({ text: content, number });
    else this.#unfinished.set(stream, { ...start, content });
  }

  finish(): void {
    for (const { content, number } of this.#unfinished.values())
      this.losses.addFragment({ text: content, number });
    this.sink.finish();
  }

  #parseCriRecord(text: string): ContainerRecord | null {
    // A record that is neither partial nor the end of a partial one can stay as it is.
    if (this.#unfinished.size === 0 && !/ std(?:out|err) P/.test(text)) return null;
    const [prefix, file, stream, tag] = criPrefix.exec(text) ?? [];
    if (prefix === undefined) return null;
    const content = text.slice(prefix.length);
    return { stream: `${file}${stream}`, prefix, content, suffix: "", isPartial: tag === "P" };
  }

  #parseDockerRecord(text: string): ContainerRecord | null {
    if (!text.startsWith(dockerPrefix)) return null;
    const suffix = text.slice(text.lastIndexOf('","stream":"'));
    const stream = dockerSuffix.exec(suffix)?.[1];
    if (stream === undefined) return null;

    const content = text.slice(dockerPrefix.length, -suffix.length);
    const hasLineBreak = /(?<!\\)(?:\\\\)*\\n$/.test(content.slice(-100));
    this.#hasDockerLineBreaks ||= hasLineBreak;
    // Some collectors keep Docker's fields, but strip the line break from every record.
    const canBePartial = this.#hasDockerLineBreaks || Buffer.byteLength(content) >= dockerPartBytes;
    const isPartial = !hasLineBreak && canBePartial;
    return { stream, prefix: dockerPrefix, content, suffix, isPartial };
  }
}
