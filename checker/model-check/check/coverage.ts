/** Measures how much of a change a task has run. ../answer/coverage.ts says how much a check must have run. */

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
  /** Has a bit for each statement. */
  #reached = 0n;
  #differs = false;
  #changesLog = false;
  #isExact = false;

  constructor(
    private readonly variant: RaftVariant,
    private readonly scope: { readonly kind: ScopeKind },
  ) {}

  /** Returns the same method, but its runs are measured, and as a proof it must have run all the code. */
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

    // A JSON variant has no code, but a sample counts the steps in which its rules matter.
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
    // Other log lines may be the whole change, but must not stand in for a part that a scenario has left out.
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
   * The proof on any network says that it covers no transfer and no read, so it need not run the code for those.
   * If it has run some of that, though, then the module gives itself such an input, and nothing is excused.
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

/** A module's code reports each step in which it makes a difference. Only a sample sees that a rule does. */
export function isChangeInCode(variant: RaftVariant): boolean {
  if (variant.rules.module === undefined) return false;
  return !omitsStep(variant) || listChangedRules(variant).every((name) => name === "unsupported");
}

/** These rules of the server can take effect although no step of the library differs. */
function changesServer(variant: RaftVariant): boolean {
  const serverRules = ["restartTicks", "fsync"];
  if (supports(variant.rules, "reads")) serverRules.push("repeatedRead");
  return intersection(listChangedRules(variant), serverRules).length > 0;
}

/** Such a variant is meant to behave as its base. */
const onlyLacksFeatures = (variant: RaftVariant): boolean =>
  variant.rules.module === undefined && listChangedRules(variant).join() === "unsupported";
