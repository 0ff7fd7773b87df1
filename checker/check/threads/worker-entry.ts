/**
 * Locates the entry point of a worker thread: a source file under tsx, or otherwise a bundle.
 *
 * An entry point is a file under `checker/` whose name ends in `-worker.ts`. `checker/cli/bundle.js` bundles
 * each one next to the other entry points.
 */

type WorkerName = `${string}-worker`;

/** Returns the URL to pass to `new Worker`, for a name such as "check/threads/job-worker". */
export function resolveWorkerUrl(name: WorkerName): URL {
  return import.meta.url.endsWith(".ts")
    ? createTsxLoaderUrl(name)
    : new URL(`./${name.replace(/^.*\//, "")}.js`, import.meta.url);
}

/**
 * Returns a data URL that registers tsx and imports the entry point. In Node 20, threads do not
 * inherit `--import` hooks. A module that is loaded from a data URL cannot import packages by name,
 * so the parent thread resolves the location of tsx.
 */
function createTsxLoaderUrl(name: WorkerName): URL {
  const entry = JSON.stringify(new URL(`../../${name}.ts`, import.meta.url).href);
  const tsx = JSON.stringify(import.meta.resolve("tsx/esm/api"));
  const code = `import { register } from ${tsx}; register(); await import(${entry});`;
  return new URL(`data:text/javascript,${encodeURIComponent(code)}`);
}
