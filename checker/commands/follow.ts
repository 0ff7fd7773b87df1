/** Standard input, which may still be written: each loss and gain of a leader is told as it happens. */

import { addAbortSignal } from "node:stream";

import { leaderNews } from "../../traces/logs/diagnosis/follow.ts";
import type { MemberAlias, Timestamp } from "../../traces/logs/history/history.ts";
import type { ReadOptions, SourceFile } from "../../traces/logs/ingest/read-logs.ts";
import type { SearchContext } from "../check/search-context.ts";

export interface LiveLogSource {
  readonly source: SourceFile;
  readonly onLine: NonNullable<ReadOptions["onLine"]>;
}

/** After so long without input, all that was written before has been read. */
const quietMs = 3000;

/** The log ends with its writer, or when the user interrupts. */
export function followStdin(
  members: readonly MemberAlias[],
  { progress, nowMs }: SearchContext,
  signal: AbortSignal,
): LiveLogSource {
  const news = leaderNews(members);
  const { arrive, isNew } = createArrivalTracker();
  let isGreeted = false;
  const greet = (): void => {
    if (isGreeted) return;
    isGreeted = true;
    progress.say(
      `So far: ${news.now() ?? "no line shows who leads."} Changes follow; Ctrl-C gives the whole answer.`,
    );
  };
  async function* pieces(): AsyncGenerator<Uint8Array> {
    let timer = setTimeout(greet, quietMs);
    let waitsSinceMs = nowMs();
    try {
      for await (const piece of addAbortSignal(
        signal,
        process.stdin,
      ) as AsyncIterable<Uint8Array>) {
        clearTimeout(timer);
        arrive(nowMs(), nowMs() - waitsSinceMs);
        yield piece;
        waitsSinceMs = nowMs();
        timer = setTimeout(greet, quietMs);
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      clearTimeout(timer);
    }
  }
  return {
    source: { name: "-", pieces: pieces() },
    onLine: (line, before) => {
      // Lines of the server may be held back for a while.
      if (line.parsed === null) return;
      const says = news.take(line, before);
      if (!isNew(line.timestamp) || says === null) return;
      greet();
      progress.say(says);
    },
  };
}

interface Arrivals {
  /** The next piece has come, after so long a wait. */
  readonly arrive: (nowMs: number, waitedMs: number) => void;
  /** Has a line of this piece just been written? */
  readonly isNew: (timestamp: Timestamp | null) => boolean;
}

/** Stamps and arrivals of new lines keep their distance, but for a buffer and the timestamps' resolution. */
const jitterMs = 2500;

/**
 * Old lines arrive faster than they were written, or much later. The writer's clock and zone may differ from
 * ours, so only the distance from timestamp to arrival is compared, with the least so far.
 */
export function createArrivalTracker(): Arrivals {
  let arrivedMs = 0;
  let least = { ms: Infinity, sinceMs: 0 };
  let isLive = false;
  /** After a wait the first new line may be much younger than the last old one. */
  let mayLeap = false;
  return {
    arrive: (nowMs, waitedMs) => {
      arrivedMs = nowMs;
      if (waitedMs >= quietMs) isLive = mayLeap = true;
    },
    isNew: (timestamp) => {
      // A time without a date begins again at midnight.
      if (timestamp === null || timestamp.basis === "timeOfDay") return isLive;
      const ms = arrivedMs - timestamp.ms;
      const isOld = ms > least.ms + jitterMs;
      const isFaster = ms < least.ms - jitterMs;
      if (isFaster) least = { ms, sinceMs: arrivedMs };
      if (isOld || (isFaster && !mayLeap)) isLive = false;
      else isLive ||= arrivedMs - least.sinceMs >= quietMs;
      mayLeap = false;
      return isLive;
    },
  };
}
