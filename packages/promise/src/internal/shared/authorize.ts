/**
 * Lets the adapters build on `authorize`.
 */
import * as Contract from "@toolscope/core/Contract"
import type { CallToAuthorize, ContractData } from "@toolscope/core/Format"
import { type Verdict, verdictOf } from "@toolscope/core/internal/shared/authorize"
import * as Effect from "effect/Effect"
import type { Authorize } from "../questions/question.ts"

export {
  amended,
  approvalBy,
  asOwn,
  placesOfCalls,
  requiresApproval,
  type Verdict
} from "@toolscope/core/internal/shared/authorize"

/** The strictest verdict of these rules. Never rejects. */
export const decide = (rules: ReadonlyArray<Authorize<any>>, call: CallToAuthorize): Promise<Verdict> =>
  Effect.runPromise(verdictOf(rules, call))

export const dataOf = (contract: object): ContractData => Contract.toData(contract as Contract.Contract)
