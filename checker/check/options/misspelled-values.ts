/** Finds comparisons in a user's property that can never be true. */

import { messageTypes } from "../../../model/raft/message.ts";
import type { Role } from "../../../model/raft/node.ts";

const roles: readonly Role[] = ["follower", "preCandidate", "candidate", "leader"];

/** Matches `role === "…"` and `type === "Msg…"`, except in a module's own state. */
const comparisonPattern =
  /(?<!\bown\b[\w.?]*)\b(role|type(?=\W+[Mm]sg))\s*[!=]==?\s*["']([\w -]+)["']/g;

/** Describes a comparison in `code` with a role or message type that does not exist, if any. */
export function findMisspelledValue(code: string): string | null {
  for (const [, field, value] of code.matchAll(comparisonPattern)) {
    const known: readonly string[] = field === "role" ? roles : messageTypes;
    if (!known.includes(value!))
      return `${field} is never "${value}"; expected one of ${known.join(", ")}`;
  }
  return null;
}
