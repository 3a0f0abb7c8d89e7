/**
 * The answer of a promise tool, checked by its `result` schema, which may be asynchronous. The core checks answers synchronously, so we
 * check first and hand the core an {@link Answer}, which {@link answerSchema} unwraps. A malformed answer is then reported as one.
 */
import { throwIfWriteFailed } from "@toolscope/core/internal/shared/clients"
import { isValueForModel, ValueForModel } from "@toolscope/core/internal/shared/tools"
import type * as Context from "effect/Context"
import type { StandardSchemaV1 } from "effect/StandardSchema"
import type { StandardResult, StandardSchema } from "./schema.ts"

class Answer {
  readonly result: StandardResult<unknown>

  constructor(result: StandardResult<unknown>) {
    this.result = result
  }

  /** The report of a fault injection test shows what a handler returned. */
  [Symbol.for("nodejs.util.inspect.custom")](): unknown {
    return "value" in this.result ? this.result.value : this.result
  }
}

/**
 * Waits for an answer and validates it. Rejects only if the handler does, or if a write returns a failure.
 */
export const awaitAndValidateAnswer = async (
  answer: unknown,
  schema: StandardSchema | undefined,
  services: Context.Context<never>
): Promise<Answer | ValueForModel> => {
  const value = await answer
  throwIfWriteFailed(services, value)
  if (schema === undefined) return new Answer({ value })
  try {
    const result = await schema["~standard"].validate(value)
    const validatedValue: unknown = Object(result).value
    // An adapter's schema may wrap the value together with the output that the model reads. Keep that wrapper outermost.
    if (!isValueForModel(validatedValue)) return new Answer(result)
    return new ValueForModel(new Answer({ value: validatedValue.value }), validatedValue.forModel)
  } catch (defect) {
    return new Answer({ issues: [{ message: `the result schema threw: ${String(defect)}` }] })
  }
}

/** A replay passes stored JSON instead of an {@link Answer}. We apply the `result` schema to it to restore types such as `Date`. */
export const answerSchema = (schema: StandardSchema | undefined): StandardSchemaV1 => ({
  "~standard": {
    version: 1,
    vendor: "toolscope",
    // code mode declares the type of the result
    ...(schema !== undefined && "jsonSchema" in schema["~standard"]
      ? { jsonSchema: schema["~standard"].jsonSchema }
      : {}),
    validate: (u) => {
      if (!(u instanceof Answer)) return schema?.["~standard"].validate(u) ?? { value: u }
      const { result } = u
      return result.issues ? { issues: result.issues } : { value: (result as { value: unknown }).value }
    }
  }
})
