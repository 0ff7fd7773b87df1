/**
 * Measures how much of a modified variant one task has exercised: which statements of its module
 * ran, and whether any step differed from its base. verdict/coverage.ts then decides whether that
 * is enough for a PASS.
 *
 * Statements count only if a random search or a complete search has run them. An exhaustive search
 * that gave up, or a proof that failed, adds none.
 */

import { intersection } from "es-toolkit";

import {
  rejectPartialProof,
  type Coverage,
  type MeasuredRun,
  type MeasuredStatement,
} from "#checker/verdict/coverage.ts";
import { coversScope } from "#checker/core/findings/finding.ts";
import type { Method, MethodOutcome, ModuleCodeStatus } from "#checker/core/findings/method.ts";
import type { MethodKind } from "#checker/core/findings/search-statistics.ts";
import { listChangedRules } from "#checker/core/variant-steps/base-rules.ts";
import { getScopeTraits, type ScopeKind } from "#checker/model-check/methods/scopes.ts";
import {
  getCurrentCoverage,
  recordCoverage,
} from "#checker/model-check/modules/coverage/coverage.ts";
import {
  isModuleObject,
  listModuleStatements,
  omitsStep,
} from "#checker/model-check/modules/loading/registry.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import type { RaftVariant } from "#model/cluster/variants/variants.ts";

/** Measures the coverage of one task, method by method. */
export class CoverageMeter {
  /** A bit set of the statements that count as run. */
  #reached = 0n;
  #differs = false;
  #changesLog = false;
  #isExact = false;

  constructor(
    private readonly variant: RaftVariant,
    private readonly scope: { readonly kind: ScopeKind },
  ) {}

  /**
   * Wraps a method so that its runs are measured. If it is a proof, it then succeeds only if it has
   * run all of the module's code.
   */
  supervise(method: Method): Method {
    const run: Method["run"] = async (problem, ...rest) => {
      const measured = { ...problem, moduleCode: this.#describeCode() };
      return rejectPartialProof(
        await this.measure(method.kind, () => method.run(measured, ...rest)),
      );
    };
    return { ...method, run };
  }

  /** Runs a method, and also returns the statements that this run has not reached. */
  async measure(kind: MethodKind, run: () => Promise<MethodOutcome>): Promise<MeasuredRun> {
    const [running, record] = recordCoverage(run);
    const outcome = await running;

    // A JSON variant has no code that could report a difference, but a random search counts the
    // steps in which its rules matter.
    this.#differs ||=
      record.differs || outcome.searches.some(({ differingSteps }) => differingSteps);
    this.#changesLog ||= record.changesLog;
    this.#isExact ||=
      isChangeInCode(this.variant) || outcome.searches.some((each) => "differingSteps" in each);
    const isComplete = outcome.findings.some(coversScope);
    if (kind === "sample" || isComplete) this.#reached |= record.statements;

    const unreached = this.#listMissedByProof(record.statements);
    const missesChange = isChangeInCode(this.variant) && !record.differs;
    return { kind, outcome, unreached, missesChange, isObject: isModuleObject(this.variant) };
  }

  read(): Coverage {
    // The exemptions apply only here, and not to a proof.
    const unreached = this.#listUnreached(this.#reached).filter(({ isExempt }) => !isExempt);
    // A module may change only its log lines. That counts as a difference, unless a scenario has
    // missed other code, which may hold the real change.
    const { triesEveryStep = false, isGlimpse } = getScopeTraits(this.scope);
    const onlyLogs = this.#changesLog && (triesEveryStep || unreached.length === 0);
    return {
      unreached,
      differs:
        this.#differs || onlyLogs || changesServer(this.variant) || onlyLacksFeatures(this.variant),
      isExact: this.#isExact,
      triesEveryStep,
      ...(isGlimpse && { isGlimpse }),
    };
  }

  #describeCode(): ModuleCodeStatus {
    const statements = listModuleStatements(this.variant) ?? [];
    return {
      needsRequests: this.#listMissedByProof(0n).some(({ id }) => statements[id]!.isForRequest),
      hasAllRun: () => this.#listMissedByProof(getCurrentCoverage()!.statements).length === 0,
    };
  }

  #listMissedByProof(reached: bigint): MeasuredStatement[] {
    return this.#listUnreached(reached | this.#findExcused(reached));
  }

  /**
   * Returns the statements that a proof need not run. The proof on any network states that it
   * covers no transfers or reads, so it is excused from the code for those. But if it has run some
   * of that code, the module produces such inputs itself, and nothing is excused.
   */
  #findExcused(reached: bigint): bigint {
    if (!getScopeTraits(this.scope).excludesRequests) return 0n;
    let forRequests = 0n;
    for (const { bit, isForRequest } of listModuleStatements(this.variant) ?? [])
      if (isForRequest) forRequests |= bit;
    return (reached & forRequests) === 0n ? forRequests : 0n;
  }

  #listUnreached(reached: bigint): MeasuredStatement[] {
    const statements = listModuleStatements(this.variant) ?? [];
    return statements.flatMap(({ bit, switchedOffBit, file, line, isExempt }, id) => {
      if (reached & bit) return [];
      const isSwitchedOff = (reached & switchedOffBit) !== 0n;
      return { id, location: `${file}:${line}`, isExempt: isExempt || isSwitchedOff };
    });
  }
}

/**
 * Tests whether a variant's modification is code, which reports every step that differs from the
 * base. A changed rule, in contrast, shows only in a random search.
 */
export function isChangeInCode(variant: RaftVariant): boolean {
  if (variant.rules.module === undefined) return false;
  return !omitsStep(variant) || listChangedRules(variant).every((name) => name === "unsupported");
}

/**
 * Tests whether a variant changes a rule of the server. Those take effect outside a step, so no
 * step needs to differ.
 */
function changesServer(variant: RaftVariant): boolean {
  const serverRules = ["restartTicks", "fsync"];
  if (supports(variant.rules, "reads")) serverRules.push("repeatedRead");
  return intersection(listChangedRules(variant), serverRules).length > 0;
}

/**
 * Tests whether a variant only declares features unsupported. It is then meant to behave like its
 * base.
 */
const onlyLacksFeatures = (variant: RaftVariant): boolean =>
  variant.rules.module === undefined && listChangedRules(variant).join() === "unsupported";
