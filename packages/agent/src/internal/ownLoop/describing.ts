/**
 * Under `AiTools.runCalls`, the provider's package makes the JSON Schemas of the application's tools, and would lose the descriptions of numbers,
 * dates and classes. So it gets codecs that read the same JSON, and have those texts on their encoded side.
 */
import { describedJson } from "@toolscope/core/internal/shared/tools"
import { memoize } from "effect/Function"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { AiTool, type LanguageModel } from "../effectAi.ts"

const textOf = (schema: Schema.Top): string => JSON.stringify(Schema.toJsonSchemaDocument(schema))

/** Returns the same schema if it loses no text. The provider reports one that has no JSON Schema. */
const describe = memoize((schema: Schema.Top): Schema.Top => {
  const attempt = Result.try(() => {
    const json = Schema.toCodecJson(schema)
    const described = describedJson(schema, "forPackage")
    const losesText = described.ast !== json.ast && textOf(described) !== textOf(json)
    return losesText ? Schema.toEncoded(described).pipe(Schema.decodeTo(json)) : schema
  })
  return Result.getOrElse(attempt, () => schema)
})

const describeTool = memoize((tool: AiTool.Any): AiTool.Any => {
  if (AiTool.isProviderDefined(tool)) return tool
  const own = tool as AiTool.Tool<string, { parameters: Schema.Top; success: any; failure: any; failureMode: any }>
  const parameters = describe(own.parametersSchema)
  return parameters === own.parametersSchema ? tool : own.setParameters(parameters)
})

export const withDescriptions = ({
  responseFormat: format,
  tools
}: LanguageModel.ProviderOptions): Partial<LanguageModel.ProviderOptions> => ({
  tools: tools.map(describeTool),
  responseFormat: format.type === "json" ? { ...format, schema: describe(format.schema) } : format
})
