/**
 * Under `AiTools.runCalls`, the provider's package makes the JSON Schemas of the application's tools, and would lose the descriptions of numbers,
 * dates and classes. So it gets codecs that read the same JSON, and have those texts on their encoded side.
 */
import { toDescribedJsonForm } from "@toolscope/core/internal/shared/tools"
import { memoize } from "effect/Function"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { AiTool, type LanguageModel } from "../effectAi.ts"

const jsonSchemaText = (schema: Schema.Top): string => JSON.stringify(Schema.toJsonSchemaDocument(schema))

/**
 * Returns the same schema if it loses no description, or has no JSON Schema. In the latter case the provider reports the
 * error.
 */
const preserveDescriptions = memoize((schema: Schema.Top): Schema.Top => {
  const converted = Result.try(() => {
    const jsonCodec = Schema.toCodecJson(schema)
    const describedCodec = toDescribedJsonForm(schema, "forPackage")
    const losesDescriptions =
      describedCodec.ast !== jsonCodec.ast && jsonSchemaText(describedCodec) !== jsonSchemaText(jsonCodec)
    return losesDescriptions ? Schema.toEncoded(describedCodec).pipe(Schema.decodeTo(jsonCodec)) : schema
  })
  return Result.getOrElse(converted, () => schema)
})

const preserveToolDescriptions = memoize((tool: AiTool.Any): AiTool.Any => {
  if (AiTool.isProviderDefined(tool)) return tool
  const userTool = tool as AiTool.Tool<string, { parameters: Schema.Top; success: any; failure: any; failureMode: any }>
  const parameters = preserveDescriptions(userTool.parametersSchema)
  return parameters === userTool.parametersSchema ? tool : userTool.setParameters(parameters)
})

export const withDescriptions = ({
  responseFormat: format,
  tools
}: LanguageModel.ProviderOptions): Partial<LanguageModel.ProviderOptions> => ({
  tools: tools.map(preserveToolDescriptions),
  responseFormat: format.type === "json" ? { ...format, schema: preserveDescriptions(format.schema) } : format
})
