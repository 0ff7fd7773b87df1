/**
 * Compares steps of the model with etcd's newest Raft library. For each step, the Go driver restores a
 * node and applies one input to it.
 */

import { memoize } from "es-toolkit";
import { expect } from "vitest";

import { describeFirstDifference } from "#checker/core/variant-steps/step-call.ts";
import {
  createOffsetPreservingRenumbering,
  listDistinctNumbersInFields,
  logIndexFieldNames,
  mapNumericFields,
} from "#model/cluster/keys/numbered-fields.ts";
import { newestRelease } from "#model/cluster/variants/releases.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type { ConcreteTimeoutStepFunction, StepFunctionCall } from "#model/raft/inputs.ts";
import { lastIndex } from "#model/raft/log.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { respaceSortedNumbers } from "#test/support/respace.ts";
import { formatRaftEventAsLogLine } from "#traces/format/raft-lines.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { buildDriver } from "./build.ts";
import { connectToEtcdDriver, type EtcdDriverResult } from "./connection.ts";
import { fetchLibrary, newestLibrary, type LibraryRelease } from "./libraries.ts";

type Call = Omit<StepFunctionCall, "result">;

/** The variant that models the library, whose users may make joint changes. */
export const libraryModel = `etcd-${newestRelease}+joint`;

export const connectToLibrary = memoize((release: LibraryRelease) =>
  connectToEtcdDriver(buildDriver(fetchLibrary(release))),
);

/** Executions repeat most of their steps, and the driver keeps no state between requests. */
const getAgreedSteps = memoizeByObject<RaftRules, Set<string>>(() => new Set());

/**
 * Returns the model's step.
 *
 * @throws If the library's state, messages, reads, draws, log lines or panic differ from it.
 */
export const stepAndCompare: ConcreteTimeoutStepFunction = (node, input, rules) => {
  const step = JSON.stringify([node, input]);
  const agreed = getAgreedSteps(rules);
  if (!agreed.has(step)) assertAgreement(shortenLogs({ node, input, rules }));
  agreed.add(step);
  return stepNodeUnfrozen(node, input, rules);
};

export function assertAgreement(request: Call, release = newestLibrary): void {
  const actual = connectToLibrary(release)(request);
  const expected = predictResult(request);
  if (actual.panic === null ? !isJsonEqual(actual, expected) : actual.panic !== expected.panic) {
    const difference = describeFirstDifference(actual, expected);
    expect.fail(`the library differs from the model: ${difference}, in ${JSON.stringify(request)}`);
  }
}

/**
 * The largest distance between log indexes that is passed to the library unchanged. Term
 * normalization can produce logs with millions of entries, and the library stores every entry, so
 * larger gaps are reduced to `shortenedGap`.
 */
const maxExactGap = 256;
const shortenedGap = 5;

function shortenLogs({ node, input, rules }: Call): Call {
  const { entries = [], index = 0 } = input.kind === "deliver" ? input.message : {};
  const lengths = [lastIndex(node.log) - node.log.base.last, (entries.at(-1)?.last ?? 0) - index];
  if (Math.max(...lengths) <= maxExactGap) return { node, input, rules };
  const indexes = listDistinctNumbersInFields({ node, input }, logIndexFieldNames);
  const shortIndexes = respaceSortedNumbers(indexes, 0, (gap) =>
    gap > maxExactGap ? shortenedGap : gap,
  );
  const shorten = createOffsetPreservingRenumbering(indexes, shortIndexes);
  return { ...mapNumericFields({ node, input }, logIndexFieldNames, shorten), rules };
}

/** Returns the result of the model's step, with the progress that the driver would report. */
const predictStep: ConcreteTimeoutStepFunction = (node, input, rules) => {
  const result = stepNodeUnfrozen(node, input, rules);
  // The driver cannot tell a `sentCommit` of 0 from an absent one, and marks a leader as active.
  if (result.node.progress.length === 0) return result;
  const progress = result.node.progress.map(({ sentCommit, ...peer }) => ({
    ...peer,
    recentActive: peer.recentActive || peer.id === node.id,
    ...(sentCommit !== undefined && sentCommit !== 0 && { sentCommit }),
  }));
  return { ...result, node: { ...result.node, progress } };
};

function predictResult({ node, input, rules }: Call): EtcdDriverResult {
  const { events, ...result } = predictStep(node, input, rules);
  const lines = events.flatMap((event) => {
    const line = formatRaftEventAsLogLine(event, rules.wording, String);
    return line?.source === "raft" ? [line.text] : [];
  });
  return lines.length === 0 ? result : { ...result, lines };
}
