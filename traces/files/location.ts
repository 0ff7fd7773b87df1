/** Identifies where in its file an entry of a log stands. */

/** A line of a log file. */
export interface SourceLocation {
  /** The path as given, or "-" for standard input. */
  readonly file: string;
  /** The one-based line number. */
  readonly line: number;
  /** How many entries precede this one in its line, if any do. An export in JSON may have all in line 1. */
  readonly entry?: number;
}

/** Returns a text that is equal only for the same entry of a log. */
export const identifyLocation = ({ file, line, entry = 0 }: SourceLocation): string =>
  `${file}:${line}:${entry}`;
