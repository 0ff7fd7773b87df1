/** `quorate validate`: could a variant have written these logs? */

import { step } from "../../model/raft/step.ts";
import { variants } from "../../model/cluster/variants.ts";
import type { Validation } from "../../traces/formats/document.ts";
import { documentText } from "../../traces/formats/write.ts";
import type { History } from "../../traces/history/history.ts";
import { readMemberName } from "../../traces/history/members.ts";
import { readHistory } from "../../traces/history/read-history.ts";
import {
  electionTickOf, validate, validationText, variantNamesOf,
} from "../../traces/validate/validate.ts";
import { variantNamed } from "../check/setup.ts";
import { UsageError, valid } from "../usage-error.ts";

export interface ValidateOptions {
  readonly variant: string;
  readonly member: readonly string[];
  readonly electionTick?: number;
  readonly maxSeconds: number;
  readonly format: "text" | "json";
}

const exitCodes = { explained: 0, unexplained: 1, unknown: 3 } as const;

/** 0: explained; 1: not a behaviour of the variant; 3: cut. */
export async function validateLogs(
  paths: readonly string[],
  options: ValidateOptions,
  out: (text: string) => void,
): Promise<number> {
  const members = options.member.map((text) => valid(readMemberName(text)));
  const history = valid(await readHistory(paths, { members }));
  const beganMs = Date.now();
  const isTimeUp = (): boolean => Date.now() - beganMs > options.maxSeconds * 1000;
  if (history.product !== undefined)
    throw new UsageError(`these are logs of ${history.product}: validate knows only etcd's lines. Use quorate explain.`);
  const found = validationOf(history, options, isTimeUp);
  const document = { ...found, run: { seconds: (Date.now() - beganMs) / 1000 } };
  out(options.format === "json" ? documentText(document).trimEnd() : validationText(document));
  return exitCodes[document.verdict];
}

/** The verdict on the given variant, or the likeliest one, and which other variants explain all lines. */
export function validationOf(
  history: History,
  { variant, electionTick }: Pick<ValidateOptions, "variant" | "electionTick">,
  isTimeUp: () => boolean,
): Validation {
  const ticks = electionTick ?? electionTickOf(history);
  const ask = (name: string): Answer =>
    validate(history, { variant: variantNamed(name), electionTick: ticks }, step, isTimeUp);
  const asked = (variant === "auto" ? variantNamesOf(history) : [variant]).map(ask);
  const [found] = asked.toSorted((a, b) => worth(b) - worth(a));
  if (found === undefined) throw new Error("no variant was asked");
  const others = variants.filter(({ name }) => name !== found.variant && !isTimeUp());
  const explainedBy = others.filter(({ name }) => explainsAsWell(ask(name), found));
  return { ...found, explainedBy: explainedBy.map(({ name }) => name) };
}

type Answer = Omit<Validation, "explainedBy">;

/** 0: every line is explained and none is missing; lower: something is wanting. */
const worth = ({ verdict, lines }: Answer): number =>
  verdict === "explained" ? -lines.missing : lines.matched - 2 * lines.raft;

/** Other rules that explain the same lines but need more missing ones are no better explanation. */
const explainsAsWell = (other: Answer, found: Answer): boolean =>
  other.verdict === "explained" && (found.verdict !== "explained" || worth(other) >= worth(found));
