/** What standard output is: a terminal with colours and a width, or a pipe or file, which gets plain text. */

import pc from "picocolors";

const { stdout } = process;

/** For a terminal only: where `CI` is set, the library would paint pipes and files too. */
export const colours = pc.createColors(stdout.isTTY === true && !process.env["NO_COLOR"]);

/** In characters; some terminals do not say theirs. */
export const getTerminalWidth = (): number => (stdout.isTTY === true && stdout.columns) || 80;
