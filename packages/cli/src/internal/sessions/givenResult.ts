/** Reads the result with which a person closes a write as happened, in the same way for the command and the console. */
import type { Json } from "@toolscope/core/Format"
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import * as Result from "effect/Result"

/** An integer that a number would round becomes text. `name` says where the text came from. */
export const parseGivenResult = (name: string, text: string | undefined): Result.Result<Json | undefined, string> =>
  text === undefined
    ? Result.succeed(undefined)
    : Result.try({
        try: () => ExactJson.toJson(ExactJson.parse(text)) as Json,
        catch: () => `${name} must be JSON, such as {"id": 7}, or "text" with its quotes`
      })
