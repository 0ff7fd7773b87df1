/** Renders the HTML page of a client history. */

import type { LinearizabilityResult } from "#checker/reports/linearizability.ts";
import { renderDocument } from "#traces/render/html/page.tsx";
import type { ClientHistory } from "#checker/jepsen/client-history.ts";
import { ClientHistoryView } from "./client-history.tsx";
import { formatHistoryVerdict } from "./linearizability.ts";

/** Renders the HTML timeline of a client history, around its violations if it has any. */
export function renderClientHistoryPage(
  history: ClientHistory,
  result: LinearizabilityResult,
): Promise<string> {
  const body = <ClientHistoryView history={history} result={result} />;
  return renderDocument(formatHistoryVerdict(result), body);
}
