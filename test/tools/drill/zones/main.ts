/**
 * `npx tsx test/tools/drill/zones/main.ts`: compares the simulation of a timeline with five real etcd
 * servers, and exits with 1 if it misses a target. It takes about 15 minutes on an idle machine.
 * It prints each trial on standard error.
 *
 * `--etcd` names the server, `--trials` is the number for each fault, and `--clusters` says how many
 * clusters run at once. `--no-repeat` adds no trials to a case that misses, and `--max-seconds` ends
 * the drill early. Set TMPDIR to a tmpfs if the
 * disk is slow, because the simulation assumes that writes to disk take no time.
 */

import { parseArgs } from "node:util";

import { compareZonesWithModel } from "./compare-zones.ts";

const { values } = parseArgs({
  allowNegative: true,
  options: {
    etcd: { type: "string", default: "etcd" },
    trials: { type: "string", default: "100" },
    clusters: { type: "string", default: "4" },
    "max-seconds": { type: "string", default: "3600" },
    repeat: { type: "boolean", default: true },
  },
});

function parseCount(name: "trials" | "clusters" | "max-seconds"): number {
  if (/^[1-9]\d*$/.test(values[name])) return Number(values[name]);
  console.error(`--${name} ${values[name]}: expected a positive integer.`);
  process.exit(2);
}

const { summary, misses } = await compareZonesWithModel({
  etcd: values.etcd,
  trials: parseCount("trials"),
  clusters: parseCount("clusters"),
  repeatsMisses: values.repeat,
  maxSeconds: parseCount("max-seconds"),
  onTrial: (fault, result) => console.error(JSON.stringify({ fault, ...result })),
});
for (const line of summary) console.log(line);
for (const line of misses) console.log(`Misses a target: ${line}`);
process.exitCode = misses.length > 0 ? 1 : 0;
