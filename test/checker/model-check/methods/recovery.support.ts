import { resolve } from "node:path";

import { checkModel } from "#checker/core/check-model.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import type { Finding } from "#checker/core/findings/finding.ts";
import { trapSearch } from "#checker/model-check/methods/recovery/trap-search.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { askSample } from "#test/support/samples.ts";

/**
 * Checks EventuallyRecovers with the seed of the tests.
 *
 * @param variant - A built-in variant, or a path from the root of the repository.
 * @param effort - The size of the sample, as a fraction of its usual size.
 */
export async function checkRecovery(
  variant: string,
  effort = 1,
  limits = new Limits(),
): Promise<Finding> {
  const name = variant.includes("/") ? resolve(repositoryRoot, variant) : variant;
  const task = askSample(name, ["EventuallyRecovers"], { effort, stopsFaults: true });
  const { conclusions } = await checkModel(task, limits, { methods: [trapSearch] });
  return conclusions[0]!.finding;
}
