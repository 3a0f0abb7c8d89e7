/**
 * The result of an AI SDK tool's `toModelOutput`: as the log stores it, and as the agent's texts and files. The options of those
 * carry whatever the agent does not know to the provider.
 */
import { resultJson } from "@toolscope/adapter/internal/shared/portable"
import type { ModelOutput } from "@toolscope/promise"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { mapToolResultOutput } from "../aiInternals.ts"

type Output = Parameters<typeof mapToolResultOutput>[0]["output"]

const textOf = (value: unknown): string => (typeof value === "string" ? value : JSON.stringify(value ?? null))

const carrying = (text: string, toolscope: object): object => ({ type: "text", text, providerOptions: { toolscope } })

const common = { providerOptions: Schema.optionalKey(Schema.JsonObject) }

const readContent = Schema.decodeUnknownOption(
  Schema.NonEmptyArray(
    Schema.Union([
      Schema.Struct({ type: Schema.Literal("text"), text: Schema.String, ...common }),
      Schema.Struct({
        type: Schema.Literals(["file", "file-data", "image-data", "media"]),
        mediaType: Schema.String,
        filename: Schema.optionalKey(Schema.String),
        data: Schema.Union([
          Schema.String,
          Schema.Struct({ data: Schema.String }),
          Schema.Struct({ url: Schema.URLFromString })
        ]),
        ...common
      })
    ])
  )
)

/** A program gets the bare value. For a call of the model, `keepsForm` wraps a value from which its form does not follow. */
export const storedOutput = (given: unknown, keepsForm: boolean): unknown => {
  const { value, ...form } = given as { readonly type: string; readonly reason?: string; readonly value?: unknown }
  const bare = resultJson(value === undefined ? form.reason : value)
  if (!keepsForm) return bare
  if (form.type !== "content") {
    const isPlain =
      Object.keys(form).length === 1 &&
      form.type === (typeof bare === "string" ? "text" : "json") &&
      Option.isNone(readContent(bare))
    return isPlain
      ? bare
      : [carrying(form.type.endsWith("json") ? JSON.stringify(bare) : textOf(bare), { form: resultJson(form) })]
  }
  if (Option.isSome(readContent(bare))) return bare
  const mapped = mapToolResultOutput({ output: given as Output, downloadedAssets: {} })
  return (mapped.type === "content" ? mapped.value : []).map((part) => {
    const bytes =
      part.type === "file" && part.data.type === "data" && part.data.data instanceof Uint8Array && part.data.data
    const json = resultJson({ ...part, ...(bytes && { data: Buffer.from(bytes).toString("base64") }) })
    return Option.isSome(readContent([json])) ? json : carrying(`[${part.type}]`, { carried: json })
  })
}

export const contentOf = (value: unknown): ModelOutput => {
  const form = { type: typeof value === "string" ? "text" : "json" }
  const content = Option.getOrElse(readContent(value), () =>
    Option.getOrThrow(readContent([carrying(textOf(value), { form })]))
  )
  return content.map(({ providerOptions: options = {}, ...part }) => {
    if (part.type === "text") return { ...part, options }
    const { data, filename: fileName, mediaType } = part
    const file = { type: "file", mediaType, options, ...(fileName !== undefined && { fileName }) } as const
    if (typeof data === "string") return { ...file, data }
    return { ...file, data: "url" in data ? data.url : data.data }
  })
}
