/**
 * The state of a suspended agent as JSON: its conversation, the calls of the turn that waits, and the snapshot of their
 * fan-out. Fields that the first version of this format lacks are optional.
 */
import type { FanoutError } from "@toolscope/core"
import * as Schema from "effect/Schema"
import type * as End from "../../End.ts"
import * as Ai from "../provider/ai.ts"
import { Rules } from "../rules.ts"
import type { Turn } from "../turn/readTurn.ts"

export const StateJson = Schema.Struct({
  // the version of this format
  toolscope: Schema.Literal(1),
  history: Schema.toCodecJson(Ai.Prompt.Prompt),
  turns: Schema.Int,
  // the tokens used so far
  input: Schema.Number,
  output: Schema.Number,
  // the calls of the turn that waits
  asked: Ai.Answer.fields.calls,
  /** The calls that did not run. `told` is the result that the model reads. */
  refused: Schema.Array(Schema.Struct({ id: Schema.String, told: Schema.Json })),
  // the version of the rules by which the calls are read
  rules: Schema.optionalKey(Rules),
  snapshot: Schema.Json
})

/** Gives an end its `state`. The state may hold secrets, so it is not enumerable. It is built when somebody reads it. `history` ends with the calls that wait. */
export const attachResumableState = (
  end: End.Suspended,
  history: Ai.Prompt.Prompt,
  turn: Turn,
  reason: FanoutError.Suspended<unknown>
): End.Suspended => {
  const { tokens, turns } = end
  let state: unknown
  const encode = () =>
    Schema.encodeSync(StateJson)({
      ...{ toolscope: 1, history, turns, ...tokens },
      asked: turn.calls,
      refused: Array.from(turn.refused, ([id, explanation]) => ({ id, told: explanation as unknown as Schema.Json })),
      rules: turn.rules,
      snapshot: JSON.parse(JSON.stringify(reason.snapshot)) as Schema.Json
    })
  return Object.defineProperties(end, {
    state: { get: () => (state ??= encode()) },
    refused: { value: reason.refused }
  })
}
