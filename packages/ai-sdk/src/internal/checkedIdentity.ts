/**
 * The AI SDK checks a `jsonSchema()` only through its `validate`. Without one, any spelling of an id would get a claim of its
 * own under `once`, so we add a `validate` for the parameters of the identity.
 */
import { findIdentityValueProblem, isOnceContract } from "@toolscope/adapter/internal/shared/portable"
import { asSchema, type FlexibleSchema, jsonSchema } from "ai"

/** Returns the same schema unless it needs that check. */
export const withIdentityCheck = async (
  schema: FlexibleSchema | undefined,
  contract: unknown
): Promise<FlexibleSchema | undefined> => {
  if (schema === undefined || !isOnceContract(contract)) return schema
  const sdkSchema = asSchema(schema)
  if (sdkSchema.validate !== undefined) return schema
  const json = await sdkSchema.jsonSchema
  return jsonSchema(json, {
    validate: (value) => {
      const problem = findIdentityValueProblem(contract, json, value)
      return problem === undefined ? { success: true, value } : { success: false, error: new TypeError(problem) }
    }
  })
}
