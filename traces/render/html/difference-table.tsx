/** Words the values in which a step differs from what the base of its variant does. */

import type { TraceStep } from "#traces/format/documents.ts";
import { nameMessageType } from "#traces/render/messages.ts";
import { Prose } from "./page-helpers.tsx";
import { spellOutValue } from "#traces/render/values.ts";

/** The words for those fields of a member whose names are not plain. */
const fieldWords: Readonly<Record<string, string>> = {
  lead: "leader",
  commit: "commit index",
  applied: "applied index",
  log: "terms in the log",
  votes: "votes received",
  reads: "pending reads",
  pendingConfIndex: "index of the pending change",
  leadTransferee: "hands over to",
  electionElapsed: "election timer",
  heartbeatElapsed: "heartbeat timer",
  timeout: "election timeout",
  own: "own state",
};

const wordField = (field: string): string =>
  Object.hasOwn(fieldWords, field) ? fieldWords[field]! : field.replace(/^Msg\w+/, nameMessageType);

/** Fields with the same two values share a row. An older trace has only the names of the fields. */
export function DifferenceTable({ differs = [], differences }: TraceStep) {
  const all = differences ?? differs.map((field) => ({ field, value: "differs", base: "?" }));
  const groups = Map.groupBy(all, ({ value, base }) => `${value}\n${base}`);
  return (
    <table>
      <tbody>
        <tr>
          <td />
          <th scope="col">variant</th>
          <th scope="col">base</th>
        </tr>
        {[...groups].map(([key, group]) => (
          <tr key={key}>
            <th scope="row">
              <Prose text={group.map(({ field }) => wordField(field)).join(", ")} />
            </th>
            {[group[0]!.value, group[0]!.base].map((value) => (
              <td>
                <Prose text={spellOutValue(value)} />
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
