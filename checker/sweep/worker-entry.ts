/**
 * Finds the code of a worker thread: a source file under tsx, a bundle in the installed package.
 *
 * const worker = new Worker(workerFile("sweep/sweep-worker"), { workerData });
 *
 * The entry of a worker is a file `checker/NAME.ts` whose NAME ends in `-worker`, maybe in a folder.
 * `.ci/build.ts` bundles each into `dist/`, without folders, so that all bundles are neighbours.
 */

export type WorkerName = `${string}-worker`;

/** Does this run from its sources, through tsx, or from the bundles of the package? */
export const isRunningFromSource = import.meta.url.endsWith(".ts");

/** The URL to start the worker from. It needs no other options. */
export function resolveWorkerUrl(name: WorkerName): URL {
  return isRunningFromSource
    ? throughTsx(name)
    : new URL(`./${name.replace(/^.*\//, "")}.js`, import.meta.url);
}

/**
 * In Node 20 a thread does not inherit the hooks that read TypeScript (`--import` is only for the main
 * thread). So it starts with a line of JavaScript that sets them up and imports the entry. A data URL
 * cannot resolve a package's name, so the parent does.
 */
function throughTsx(name: WorkerName): URL {
  const entry = JSON.stringify(new URL(`../${name}.ts`, import.meta.url).href);
  const tsx = JSON.stringify(import.meta.resolve("tsx/esm/api"));
  const code = `import { register } from ${tsx}; register(); await import(${entry});`;
  return new URL(`data:text/javascript,${encodeURIComponent(code)}`);
}
