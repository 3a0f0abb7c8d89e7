/**
 * The strict parameters of one tool, for the functions of `Tool` that `StrictSchema` has replaced.
 */
import { hoistParameterSchemas } from "../tool/parametersSchema.ts"
import { type Definitions, type StrictParameters, strictParameters } from "../tool/strict/parameters.ts"

export const strictParametersOf = (tool: Parameters<typeof hoistParameterSchemas>[0][number]): StrictParameters => {
  const { definitions, name, schema } = hoistParameterSchemas([tool])[0]!
  return strictParameters({ ...definitions, [name]: schema } as Definitions, new Map([[tool.name, name]]))
}
