/**
 * Lets the adapters build on `authorize`.
 */
import * as Contract from "@toolscope/core/Contract"
import type { CallToAuthorize, ContractData } from "@toolscope/core/Format"
import { type Verdict, evaluateRules } from "@toolscope/core/internal/shared/authorize"
import * as Effect from "effect/Effect"
import type { Authorize } from "../questions/question.ts"

export {
  copyCallWith,
  approvalFromRule,
  asRuntimeOwned,
  pathAndKeyByCall,
  requiresApproval,
  type Verdict
} from "@toolscope/core/internal/shared/authorize"

/** The strictest verdict of these rules. Never rejects. */
export const runAuthorizeRules = (rules: ReadonlyArray<Authorize<any>>, call: CallToAuthorize): Promise<Verdict> =>
  Effect.runPromise(evaluateRules(rules, call))

export const contractDataOf = (contract: object): ContractData => Contract.toData(contract as Contract.Contract)
