/** Renders the page of a trace, which runs the playground. */

import { h } from "preact";

import { findInvolvedMembers } from "#checker/model-check/methods/counterexample-table.ts";
import { findCompiledModule } from "#checker/model-check/modules/loading/registry.ts";
import type { Trace } from "#traces/format/documents.ts";
import {
  buildPageHeaderData,
  type ReportPageOptions,
  type TracePageData,
} from "#traces/render/trace-page.ts";
import { RecordedTraceView } from "#traces/render/trace-viewer.tsx";
import { renderInteractivePage } from "#traces/render/html/page.tsx";
import { listModuleHashes, type ModuleFiles } from "#traces/render/replay-command.ts";
import { toSharedPath } from "#traces/util/shared-path.ts";

/**
 * Renders the HTML report of a trace. If the trace has a module, that must have been loaded.
 *
 * @param script - A variant module as CommonJS, which the page then holds and runs.
 */
export async function renderTracePage(
  trace: Trace,
  options: ReportPageOptions = {},
  script: string | null = null,
): Promise<string> {
  const violations = trace.claim.kind === "counterexample" ? [findInvolvedMembers(trace)] : [];
  const data = { trace, violations, options: { ...options, moduleFiles: findModuleFiles(trace) } };
  if (script === null) return await renderPlayground(data);
  const esbuild = await import("esbuild");
  const { removeUnreadJson } = await import("./needed-data.ts");
  // esbuild names the wrapper of a required file after its path.
  const unnamed = removeUnreadJson(script).replaceAll(
    /(?<= = __(?:commonJS|esm)\(\{\n {2})"[^"]*"/g,
    "load",
  );
  // Minifying drops the comments, the other paths and the source map, and escapes "</script".
  const { code } = await esbuild.transform(
    `globalThis.quorateModule = function (module, exports, require) { "use strict";\n${unnamed}\n};`,
    { minify: true, legalComments: "none", define: { "process.env.NODE_ENV": '"production"' } },
  );
  return await renderPlayground(
    { ...data, options: { ...data.options, holdsModule: true } },
    code.replaceAll("<!--", "<!\\x2d-"),
  );
}

function renderPlayground(data: TracePageData, prelude = ""): Promise<string> {
  const { title } = buildPageHeaderData(data);
  const body = h(RecordedTraceView, { data });
  return renderInteractivePage({ title, body, bundle: "playground.js", data, prelude });
}

/** A module that a script has passed as an object has no file. */
function findModuleFiles(trace: Trace): ModuleFiles {
  const entries = listModuleHashes(trace).flatMap((hash) => {
    const module = findCompiledModule(hash);
    return module?.script ? [[hash, toSharedPath(module.file)] as const] : [];
  });
  return Object.fromEntries(entries);
}
