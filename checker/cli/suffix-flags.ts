/**
 * Accepts the suffix of a variant as a flag, which is how a user of etcd would write it:
 *
 *     quorate check etcd-3.4 etcd-3.5 --no-check-quorum
 *
 * means `quorate check etcd-3.4+no-check-quorum etcd-3.5+no-check-quorum`. The help does not list these flags.
 */

import type { EventEmitter } from "node:events";

import { Option, type Command } from "commander";

import { variantSuffixes } from "#checker/check/options/suffixes.ts";

/** Adds the flags, if the command's first argument is a variant or a list of them. */
export function acceptSuffixFlags(command: Command): void {
  if (!["check", "play"].includes(command.name())) return;

  const given: string[] = [];
  for (const suffix of variantSuffixes.keys())
    addHiddenFlag(command, suffix.replace("+", "--"), () => given.push(suffix));

  // Commander passes `processedArgs` on to the command's action.
  command.hook("preAction", ({ processedArgs }) => {
    const addSuffixes = (name: string) => name + given.join("");
    const variants = processedArgs[0] as string | string[];
    processedArgs[0] = Array.isArray(variants) ? variants.map(addSuffixes) : addSuffixes(variants);
  });
}

/** Adds a flag that only calls back, and does not appear among the command's option values. */
function addHiddenFlag(command: Command, flag: string, onGiven: () => void): void {
  const option = new Option(flag).hideHelp();
  // Commander would take "--no-x" for the negation of a switch.
  option.negate = false;
  command.addOption(option);

  // Commander's own listener would store a value, which would then pass for an option of the model.
  const event = `option:${option.name()}`;
  (command as unknown as EventEmitter).removeAllListeners(event);
  command.on(event, onGiven);
}
