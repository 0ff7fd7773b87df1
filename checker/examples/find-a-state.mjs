/**
 * Finds a path to a state in which mn-0 is the leader. It checks the invariant that mn-0 never
 * leads, and the counterexample is the path.
 */

import { check, exportTrace } from "quorate";

const { traces } = await check(
  { variant: "etcd-3.4+prevote", network: "sync" },
  {
    properties: [
      {
        name: "NeverLeads",
        description: "mn-0 never leads.",
        checkState: ({ members }) => (members[0]?.role === "leader" ? "mn-0 leads" : null),
      },
    ],
  },
);
const trace = traces["NeverLeads"];
if (trace === undefined) throw new Error("mn-0 cannot become leader");
console.log(trace.reason, "after", trace.steps.at(-1)?.action.kind);
console.log(JSON.parse(await exportTrace(trace, "json")).format);
// mn-0 leads after deliver
// quorate-trace
