/** The logs from which the tests of partial logs start. */

import { readFileSync } from "node:fs";

import { readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";
import { readSamples } from "./samples.ts";
import { describeIncident } from "#checker/incident/render/findings.ts";

export const incidentText = readFileSync(
  new URL("../../../../traces/examples/incident.txt", import.meta.url),
  "utf8",
);

export const incidentLogs = ["mn-0", "mn-1", "sn-2"].map((member) => ({
  name: `${member}.log`,
  text: incidentText
    .split("\n")
    .filter((line) => line.includes(` ${member} etcd[`))
    .map((line) => `${line.replace(/.*Mar 13/, "2018-03-13")}\n`)
    .join(""),
}));

/** Logs that a script wrote to imitate what operators share, by name. */
export const excerpts = readSamples<Record<string, string>>("partial");

export async function describeText(text: string) {
  const described = describeIncident(await readLogHistoryOrThrow({ name: "etcd.log", text }), {});
  return { ...described, outage: described.findings.outages[described.analyzed!]! };
}

export const grep = (text: string, pattern: RegExp): string =>
  text
    .split("\n")
    .filter((line) => pattern.test(line))
    .join("\n");
