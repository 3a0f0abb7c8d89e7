/**
 * The result of an AI SDK tool's `toModelOutput`: as the log stores it, and as the agent's texts and files. The options of those
 * carry whatever the agent does not know to the provider.
 *
 * The **form** of an output is everything but its value, such as `{ type: "error-text" }`.
 *
 * A *carrier* is a text part whose options hold such a form, or a part that the agent has no type for.
 */
import { resultJson } from "@toolscope/adapter/internal/shared/portable"
import type { ModelOutput } from "@toolscope/promise"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { mapToolResultOutput } from "../aiInternals.ts"

type SdkOutput = Parameters<typeof mapToolResultOutput>[0]["output"]

const toText = (value: unknown): string => (typeof value === "string" ? value : JSON.stringify(value ?? null))

/** A text part whose options hold what the SDK's output needs to be restored for the provider. */
const makeCarrierPart = (text: string, payload: object): object => ({
  type: "text",
  text,
  providerOptions: { toolscope: payload }
})

const commonFields = { providerOptions: Schema.optionalKey(Schema.JsonObject) }

const decodeContent = Schema.decodeUnknownOption(
  Schema.NonEmptyArray(
    Schema.Union([
      Schema.Struct({ type: Schema.Literal("text"), text: Schema.String, ...commonFields }),
      Schema.Struct({
        type: Schema.Literals(["file", "file-data", "image-data", "media"]),
        mediaType: Schema.String,
        filename: Schema.optionalKey(Schema.String),
        data: Schema.Union([
          Schema.String,
          Schema.Struct({ data: Schema.String }),
          Schema.Struct({ url: Schema.URLFromString })
        ]),
        ...commonFields
      })
    ])
  )
)

/**
 * Turns the result of `toModelOutput` into JSON for the log. A program gets the bare value. For a call of the model,
 * pass `keepsForm`: a value from which its form does not follow is then wrapped.
 */
export const toStoredOutput = (sdkOutput: unknown, keepsForm: boolean): unknown => {
  const { value, ...form } = sdkOutput as { readonly type: string; readonly reason?: string; readonly value?: unknown }
  const bareValue = resultJson(value === undefined ? form.reason : value)
  if (!keepsForm) return bareValue
  if (form.type !== "content") {
    const formFollowsFromValue =
      Object.keys(form).length === 1 &&
      form.type === (typeof bareValue === "string" ? "text" : "json") &&
      Option.isNone(decodeContent(bareValue))
    return formFollowsFromValue
      ? bareValue
      : [
          makeCarrierPart(form.type.endsWith("json") ? JSON.stringify(bareValue) : toText(bareValue), {
            form: resultJson(form)
          })
        ]
  }
  if (Option.isSome(decodeContent(bareValue))) return bareValue
  const mapped = mapToolResultOutput({ output: sdkOutput as SdkOutput, downloadedAssets: {} })
  return (mapped.type === "content" ? mapped.value : []).map((part) => {
    const bytes =
      part.type === "file" && part.data.type === "data" && part.data.data instanceof Uint8Array && part.data.data
    const json = resultJson({ ...part, ...(bytes && { data: Buffer.from(bytes).toString("base64") }) })
    return Option.isSome(decodeContent([json])) ? json : makeCarrierPart(`[${part.type}]`, { carried: json })
  })
}

/** Turns a stored output into the agent's texts and files. */
export const toAgentContent = (value: unknown): ModelOutput => {
  const form = { type: typeof value === "string" ? "text" : "json" }
  const content = Option.getOrElse(decodeContent(value), () =>
    Option.getOrThrow(decodeContent([makeCarrierPart(toText(value), { form })]))
  )
  return content.map(({ providerOptions: options = {}, ...part }) => {
    if (part.type === "text") return { ...part, options }
    const { data, filename: fileName, mediaType } = part
    const file = { type: "file", mediaType, options, ...(fileName !== undefined && { fileName }) } as const
    if (typeof data === "string") return { ...file, data }
    return { ...file, data: "url" in data ? data.url : data.data }
  })
}
