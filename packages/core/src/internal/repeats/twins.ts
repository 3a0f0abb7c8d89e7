/**
 * A **twin** of a call is an earlier write with other JSON, but for which the handler gets the same parameters: the model
 * has written out a default, or `null` for an optional field. A twin in doubt holds a call back. It lends no key and
 * is not probed, because a comparison may miss what a decoded value hides.
 */
import * as Equal from "effect/Equal"
import * as Result from "effect/Result"
import type * as Tool from "../../Tool.ts"
import * as codec from "../data/codec.ts"
import { decodeStored } from "../data/integers.ts"
import { comparable } from "../data/json.ts"
import type { CallSpec } from "../plan/node.ts"
import { paramsOf, type Write } from "./writes.ts"

type Decoded = Result.Result<unknown, unknown>

const comparableOf = (params: unknown): Decoded => Result.try(() => comparable(params, new WeakMap()))

/** Each call of a plan is compared with each write in doubt. */
const decoded = new WeakMap<Write, readonly [Tool.Any, Decoded]>()

const decodedBy = (tool: Tool.Any, write: Write): Decoded => {
  const known = decoded.get(write)
  if (known?.[0] === tool) return known[1]
  const params = Result.flatMap(decodeStored(codec.of(tool.parameters).decode, JSON.parse(write.params)), comparableOf)
  decoded.set(write, [tool, params])
  return params
}

export const twinsAmong = (writes: ReadonlyArray<Write>, spec: CallSpec): ReadonlyArray<Write> => {
  if (writes.length === 0) return []
  const [json, own] = [paramsOf(spec), comparableOf(spec.params)]
  return writes.filter((write) => {
    if (write.params === json || Result.isFailure(own)) return false
    const other = decodedBy(spec.tool, write)
    return Result.isSuccess(other) && Equal.equals(other.success, own.success)
  })
}
