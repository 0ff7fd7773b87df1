/** Each page is one file, which needs no network and allows none. */

import { createHash } from "node:crypto";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { deflateRawSync } from "node:zlib";

import type { Plugin } from "esbuild";
import { renderToString } from "preact-render-to-string";

import type { Explanation } from "../explain/explanation.ts";
import type { Trace } from "../formats/document.ts";
import type { Read } from "../formats/parse-json.ts";
import { documentText, writeWhole } from "../formats/write.ts";
import type { History } from "../history/history.ts";
import type { WorkerName } from "./shell.tsx";
import { IncidentReportView } from "./incident-report.tsx";
import type { IncidentReport } from "./incident-report.tsx";
import { PageView, opening } from "./open-view.tsx";
import type { PageData } from "./open-view.tsx";
import { explainedRun, headOf } from "./page-data.ts";
import type { Frame } from "./page-data.ts";
import { paletteCss } from "./signs.tsx";

/** The page of a trace, to step through and to continue live. */
export const tracePage = (trace: Trace, frame?: Frame): Promise<string> =>
  livePage({ kind: "trace", trace, ...(frame && { frame }) }, ["engine"]);

export const explanationPage = (history: History, explanation: Explanation): Promise<string> =>
  livePage(explainedRun(history, explanation), []);

/**
 * Writes the incident report to `folder`: index.html, logs.html, and each trace as JSON and HTML.
 *
 * @returns The path of index.html, or the error of the first file that could not be written.
 */
export async function writeIncidentReport(folder: string, report: IncidentReport): Promise<Read<string>> {
  const links = [{ text: "← Incident report", href: "index.html" }];
  const files = new Map<string, string>();
  const traces = [report.matching, report.preVote, ...report.otherTraces].filter((entry) => entry !== null);
  for (const { name, title, trace } of traces) {
    const jsonName = `${name}.trace.json`;
    files.set(jsonName, documentText(trace));
    files.set(`${name}.html`, await tracePage(trace, { title, links, jsonPath: join(folder, jsonName) }));
  }
  const logs = explainedRun(report.history, report.explanation);
  files.set("logs.html", await livePage({ ...logs, frame: { links } }, []));
  for (const [name, text] of files) {
    const written = writeWhole(folder, name, text);
    if (!written.ok) return written;
  }
  const body = renderToString(<IncidentReportView report={report} />);
  return writeWhole(folder, "index.html", await pageOf(report.title, body, "", []));
}

/** quorate.html: opens logs and traces, and sends nothing. `example`: a log for users who have none. */
export const openPage = (example: {
  readonly name: string;
  readonly text: string;
}): Promise<string> => livePage({ kind: "open", example }, ["reader", "engine"]);

/** Also drawn here, so that there is something to read before the script runs, and without it. */
async function livePage(data: PageData, workers: readonly WorkerName[]): Promise<string> {
  const { title } = data.kind === "open" ? opening : headOf(data);
  const embedded = await Promise.all(workers.map(async (name) => block(name, await bundled(name))));
  const blocks = [noScript, block("data", JSON.stringify(data)), ...embedded];
  return await pageOf(title, renderToString(<PageView data={data} />), await bundled("page"), blocks);
}

const noScript =
  '<noscript><p class="noscript">Without scripts this page shows how it begins. With scripts it can ' +
  "be stepped through.</p></noscript>";

/** Deflated, in base64, so that nothing in it can count as markup. */
const block = (id: string, text: string): string =>
  `<script type="text/plain" id="${id}">${deflateRawSync(text, { level: 9 }).toString("base64")}</script>`;

async function pageOf(
  title: string,
  /** In HTML. */
  body: string,
  script: string,
  blocks: readonly string[],
): Promise<string> {
  return [
    '<!doctype html><html lang="en"><head><meta charset="utf-8">',
    `<meta http-equiv="Content-Security-Policy" content="${policyFor(script)}">`,
    '<meta name="viewport" content="width=device-width, initial-scale=1">',
    '<meta name="color-scheme" content="light dark"><meta name="referrer" content="no-referrer">',
    `${renderToString(<title>{title}</title>)}<link rel="icon" href="data:,">`,
    `<style>${await bundled("style")}${paletteCss()}</style></head><body>`,
    `<div id="page">${body}</div>`,
    ...blocks,
    ...(script === "" ? [] : [`<script>${script}</script>`]),
    "</body></html>\n",
  ].join("\n");
}

/** Allows this script and its own workers, and nothing from elsewhere. */
function policyFor(script: string): string {
  const hash = createHash("sha256").update(script, "utf8").digest("base64");
  return [
    "default-src 'none'",
    `script-src 'sha256-${hash}'`,
    "worker-src blob:",
    "style-src 'unsafe-inline'",
    "img-src data:",
    "base-uri 'none'",
    "form-action 'none'",
  ].join("; ");
}

/* The museum's first page. */

export interface ExhibitOnPage {
  /** Its name, which is also the address of its section. */
  readonly name: string;
  readonly title: string;
  readonly says: string;
  readonly source: string;
  /** The rules that were searched, and what was found, in a few words. */
  readonly rules: string;
  readonly found: string;
  readonly isFound: boolean;
  /** What is known of the cure; null: nothing, or there is none. */
  readonly cured: string | null;
  readonly cureSays: string;
  /** The page of the bug; null: there is none. */
  readonly link: string | null;
  /** The page of the cure. */
  readonly cureLink: string | null;
}

interface MuseumProps {
  readonly exhibits: readonly ExhibitOnPage[];
  /** Titles of exhibits that were not looked at. */
  readonly missing: readonly string[];
}

/** Needs no script. Every exhibit has its story, and links to pages that show the bug and its cure. */
const MuseumView = ({ exhibits, missing }: MuseumProps) => (
  <main class="museum">
    <h1>Elections that never end</h1>
    <p>
      Public bugs of Raft and of its implementations. Each has a page to step through, on which you can also
      choose what happens next.
    </p>
    {missing.length === 0 ? null : (
      <p class="warning">{`Stopped early. Not looked at: ${missing.join(", ")}.`}</p>
    )}
    {exhibits.map(({ name, title, says, source, rules, found, isFound, cured, cureSays, link, cureLink }) => (
      <section key={name} id={name}>
        <h2>{title}</h2>
        <p>{says}</p>
        <p class={isFound ? "bad" : "good"}>
          {`${rules}: `}
          {link === null ? found : <a href={link}>{found}</a>}.
        </p>
        <p class="good">
          {cured === null ? "Cure: " : "With the cure: "}
          {cureLink === null ? cured : <a href={cureLink}>{cured}</a>}
          {`${cured === null ? "" : ". "}${cureSays}`}
        </p>
        <p class="subtitle">{source}</p>
      </section>
    ))}
  </main>
);

export const museumPage = (museum: MuseumProps): Promise<string> =>
  pageOf("Elections that never end", renderToString(<MuseumView {...museum} />), "", []);

/* A first page for some traces. */

export interface LinkOnPage {
  readonly title: string;
  readonly says: string;
  /** Files beside the first page; `json`: null if there is none. */
  readonly page: string;
  readonly json: string | null;
}

export const linksPage = (title: string, links: readonly LinkOnPage[]): Promise<string> => {
  const sections = links.map((link) => (
    <section key={link.page}>
      <h2>
        <a href={link.page}>{link.title}</a>
      </h2>
      <p>{link.says}</p>
      {link.json !== null && (
        <p class="subtitle">
          <a href={link.json}>as JSON</a>
        </p>
      )}
    </section>
  ));
  const view = (
    <main class="museum">
      <h1>{title}</h1>
      {sections}
    </main>
  );
  return pageOf(title, renderToString(view), "", []);
};

/* Scripts and style. */

/** The scripts and the style of pages, by their source, from the root. */
const sources = {
  page: "traces/viewer/entry.tsx",
  reader: "traces/viewer/reader.ts",
  engine: "checker/browser/engine.ts",
  style: "traces/viewer/page.css",
} as const;

type BundleName = keyof typeof sources;

const here = fileURLToPath(new URL(".", import.meta.url));
const root = join(here, "../..");

const known = new Map<BundleName, Promise<string>>();

/** Read from the package if it is there; otherwise built from the sources, once. */
function bundled(name: BundleName): Promise<string> {
  const prebuilt = join(here, "bundles", `${name}.txt`);
  const text = known.get(name) ?? (existsSync(prebuilt) ? readFile(prebuilt, "utf8") : build(name));
  known.set(name, text);
  return text;
}

/** For the package: writes every bundle to the place where `bundled` finds it. */
export async function writeBundles(compiledViewer: string): Promise<void> {
  const folder = join(compiledViewer, "bundles");
  mkdirSync(folder, { recursive: true });
  for (const name of Object.keys(sources) as BundleName[]) {
    writeFileSync(join(folder, `${name}.txt`), await build(name));
  }
}

async function build(name: BundleName): Promise<string> {
  const esbuild = await import("esbuild");
  const { outputFiles } = await esbuild.build({
    entryPoints: [join(root, sources[name])],
    absWorkingDir: root,
    bundle: true,
    write: false,
    minify: true, format: "iife", platform: "browser", target: "es2022", charset: "ascii",
    jsx: "automatic", jsxImportSource: "preact", legalComments: "none", logLevel: "silent",
    plugins: name === "style" ? [] : [forBrowsers],
  });
  const [file] = outputFiles;
  if (file === undefined) throw new Error(`esbuild made nothing of ${sources[name]}`);
  return file.text.trim();
}

/**
 * Our own files have no side effects when imported, so unused code is left out, with what it needs from
 * Node. The rest of Node is empty, and fails when called.
 */
const forBrowsers: Plugin = {
  name: "for-browsers",
  setup(build) {
    build.onResolve({ filter: /^\.{1,2}\// }, ({ path, importer, kind }) => {
      const isOwn = kind !== "entry-point" && !importer.includes("node_modules");
      return isOwn ? { path: join(dirname(importer), path), sideEffects: false } : null;
    });
    build.onResolve({ filter: /^node:/ }, ({ path }) => ({ path, namespace: "absent" }));
    build.onLoad({ filter: /.*/, namespace: "absent" }, () => ({
      contents: "module.exports = {};",
    }));
  },
};
