/**
 * Tests the rules that every procedure keeps, and that the report and the guide print all its steps.
 * test/integration/etcd-cluster/procedures.integration.test.ts follows those steps on real servers.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { listProcedures, procedurePreface } from "#checker/incident/render/procedures.ts";
import type { Procedure, ProcedureId } from "#checker/reports/incident.ts";
import { runIncident } from "#test/checker/cli/incident-logs.support.ts";
import { readArchive } from "#test/checker/incident/diagnosis/samples.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";

const procedures = listProcedures([
  "startMember",
  "replaceMember",
  "recoverWithoutQuorum",
  "freeQuota",
]);

const listCommands = ({ steps }: Procedure) => steps.flatMap(({ commands }) => commands);

const textOfStep = (id: ProcedureId, number: number) =>
  listProcedures([id])[0]!.steps[number - 1]!.text;

test.for(procedures)("$title checks and copies before it changes anything", (procedure) => {
  const commands = listCommands(procedure);
  const firstChange = commands.findIndex(
    (command) => !/ get | list|^cp |snapshot save/.test(command),
  );
  const opening = commands.slice(0, firstChange).join("\n");
  expect(opening).toMatch(/ get |alarm list/);
  expect(opening).toMatch(/^cp |snapshot save/m);
  expect(commands.join("\n")).not.toMatch(/\brm\b|--force/);
});

test.for(procedures)("$title explains each of its variables", (procedure) => {
  const used = listCommands(procedure)
    .join()
    .match(/(?<=\$)\w+/g);
  expect(new Set(procedure.variables.map(({ name }) => name))).toEqual(new Set(used));
});

test("a procedure comes with those to which its checks lead", () => {
  expect(listProcedures(["replaceMember"]).map(({ id }) => id)).toEqual([
    "replaceMember",
    "recoverWithoutQuorum",
    "startMember",
  ]);
  expect(listProcedures(["freeQuota"])).toHaveLength(1);
});

test("no step starts a member with --force-new-cluster left in its options", () => {
  const starts = procedures
    .flatMap(({ steps }) => steps)
    .filter(({ text }) => /Start (the member|those members) with/.test(text));
  expect(starts).toHaveLength(3);
  for (const { text } of starts) expect(text).toMatch(/^First take --force-new-cluster .* out/);
});

test("a member that was forced into a cluster of its own does not pass as a majority", () => {
  expect(textOfStep("replaceMember", 1)).toMatch(/lacks a voter.*follow that procedure/);
  expect(textOfStep("recoverWithoutQuorum", 1)).toMatch(/lacks a voter.*skip the rest.*majority/);
});

test("a recovery does not send the reader back to the check that called for it", () => {
  expect(textOfStep("startMember", 2)).toContain("Recover without a quorum");
  expect(textOfStep("recoverWithoutQuorum", 1)).toMatch(/that is down.*unless its check has led/);
});

test("a recovery compares revisions only within one history", () => {
  expect(textOfStep("recoverWithoutQuorum", 3)).toMatch(
    /corrupt.*restored or started with --force-new-cluster.*leave out the other side.*highest revision/,
  );
});

test.for(procedures)("$title says what to do if its last check fails", ({ steps }) => {
  expect(steps.at(-1)!.text).toMatch(
    /ask it again.*no answer.*keep clients from writing, and (follow|repeat|run) /,
  );
});

test("a release without learners is not asked to promote one", () => {
  expect(textOfStep("replaceMember", 5)).toContain("Before etcd 3.4, omit --learner");
  expect(textOfStep("replaceMember", 7)).toMatch(
    /learner a voter.*Before etcd 3.4, skip this step/,
  );
});

test("a member that may only lag is asked again before it leads to a recovery", () => {
  expect(textOfStep("startMember", 2)).toMatch(/without the key.*ask it again.*still.*"Recover/);
});

test("a snapshot is never saved over an existing file", () => {
  const saves = procedures.flatMap(({ steps, variables }) =>
    steps
      .flatMap(({ commands }) => commands.filter((command) => command.includes("snapshot save")))
      .map((command) => variables.find(({ name }) => command.endsWith(`"$${name}"`))),
  );
  expect(saves).toHaveLength(2);
  for (const target of saves) expect(target?.meaning).toContain("does not exist yet");
});

test("the report prints every step, and the screen no command", async (context) => {
  const directory = createTempDirectory(context);
  const { logs } = readArchive("lost-data").find(({ name }) => name === "two-empty-current")!;
  const { out } = await runIncident(context, logs, "--out", directory);
  expect(out).not.toContain("etcdctl");

  const page = readFileSync(join(directory, "index.html"), "utf8")
    .replaceAll(/<[^>]+>/g, "")
    .replaceAll("&quot;", '"');
  for (const { steps, mayLose } of listProcedures(["startMember"]))
    for (const text of [mayLose, ...steps.flatMap((step) => [step.text, ...step.commands])])
      expect(page).toContain(text);
});

function formatAsMarkdown({ title, variables, steps, mayLose, documentation }: Procedure): string {
  const rows = variables.map(({ name, meaning }) => `| \`$${name}\` | ${meaning} |`);
  const items = steps.map(({ text, commands }, i) => {
    const block = commands.length > 0 ? `\n\n\`\`\`text\n${commands.join("\n")}\n\`\`\`` : "";
    return `**${i + 1}.** ${text}${block}`;
  });
  return [
    `## ${title}`,
    `**What may be lost.** ${mayLose}`,
    ["| Variable | Meaning |", "| --- | --- |", ...rows].join("\n"),
    ...items,
    `See also [etcd's own documentation](${documentation}).`,
  ].join("\n\n");
}

test("the guide has the current text of every procedure", async () => {
  const page = [
    "# Procedures for a damaged cluster",
    "The Fix of [`incident`](logs.md) may refer you to one of these procedures, and its report prints the same steps. " +
      "Logs can mislead, so each procedure begins by checking the live cluster and by copying what it could harm. Follow every step, in order.",
    procedurePreface,
    ...procedures.map(formatAsMarkdown),
  ].join("\n\n");
  await expect(`${page}\n`).toMatchFileSnapshot(join(repositoryRoot, "checker/docs/procedures.md"));
});
