/**
 * Lets a sweep (a fault injection test) ask whether one order has two spellings under `once`, such as "7" and "#7".
 * Each would get its own claim, so the write could happen twice.
 */
import * as Result from "effect/Result"
import * as codec from "../data/json/codec.ts"
import { claimTextOfCall, pickIdentityParams } from "./once.ts"

const listAlternativeSpellings = (value: unknown): ReadonlyArray<string> => {
  if (typeof value !== "string") return []
  return /^\d+$/.test(value) ? [`#${value}`, `0${value}`] : [` ${value}`]
}

/** Finds a parameter of the identity that its schema also accepts in a spelling which would claim another text. */
export const findOtherSpelling = (...[tool, call]: Parameters<typeof pickIdentityParams>): object | undefined => {
  const claimTextOf = (candidate: typeof call): string | undefined =>
    Result.getOrUndefined(claimTextOfCall(tool, candidate, undefined))
  const changes = Object.entries(pickIdentityParams(tool, call)).flatMap(([name, value]) =>
    listAlternativeSpellings(value).map((spelling) => ({ [name]: spelling }))
  )
  return changes.find((change) => {
    const paramsJson = { ...(call.paramsJson as object), ...change }
    const params = codec.of(tool.parameters).decode(paramsJson)
    return Result.isSuccess(params) && claimTextOf({ params: params.success, paramsJson }) !== claimTextOf(call)
  })
}
