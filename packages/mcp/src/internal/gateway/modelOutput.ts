/**
 * A host passes every result on to its model. So the output of a tool's `toModelOutput` replaces its value, which may hold fields to hide.
 */
import type { CallToolResult, ContentBlock } from "@modelcontextprotocol/server"
import { Report, type Tool } from "@toolscope/core"
import { warnOfThrow } from "@toolscope/core/internal/shared/mistakes"
import { hidesValueFromModel } from "@toolscope/core/internal/shared/programs"
import * as Struct from "effect/Struct"
import { resultOfValue, toModelOutput as ofServers } from "../server/answer.ts"

export interface Decided {
  readonly report: Report.Json
  /** The answers of the servers, by call. */
  readonly raws: ReadonlyMap<string, CallToolResult>
}

const blockOf = (part: Exclude<Tool.ModelOutput, string>[number]): ContentBlock => {
  if (part.type === "text") return { type: "text", text: part.text }
  const { data: given, fileName: name = "file", mediaType: mimeType } = part
  // base64 has no colon
  if (given instanceof URL || (typeof given === "string" && given.includes(":")))
    return { type: "resource_link", uri: String(given), name, mimeType }
  const data = typeof given === "string" ? given : Buffer.from(given).toString("base64")
  const [type] = mimeType.split("/")
  if (type === "image" || type === "audio") return { type, data, mimeType }
  return { type: "resource", resource: { uri: `attachment:${encodeURIComponent(name)}`, mimeType, blob: data } }
}

const contentOf = ({ name, toModelOutput }: Tool.Any, value: unknown): Array<ContentBlock> => {
  try {
    const output = toModelOutput!(value as never)
    return typeof output === "string" ? [{ type: "text", text: output }] : output.map(blockOf)
  } catch (error) {
    warnOfThrow(`toModelOutput of "${name}"`, "the model gets no value", error)
    const text = "The call succeeded, so do not repeat it. Its value cannot be shown, because toModelOutput failed."
    return [{ type: "text", text }]
  }
}

/** No server has answered a call that got a shared result. */
const withShared = (
  { calls }: Report.Report,
  raws: Decided["raws"],
  tools: ReadonlyArray<Tool.Any>
): Decided["raws"] => {
  const rebuilt = calls.flatMap(({ id, outcome, shared, tool }) => {
    const isOfServer = shared === true && tools.some((one) => one.name === tool && one.toModelOutput === ofServers)
    const result = isOfServer && outcome._tag === "Succeeded" ? resultOfValue(outcome.value) : undefined
    return result === undefined ? [] : [[id, result] as const]
  })
  return rebuilt.length === 0 ? raws : new Map([...raws, ...rebuilt])
}

/** The report and the answers, as the host may read them. */
export const forHost = (whole: Report.Report, answers: Decided["raws"], tools: ReadonlyArray<Tool.Any>): Decided => {
  const report = Report.toJson(whole)
  const raws = withShared(whole, answers, tools)
  const hiding = new Map(tools.filter(hidesValueFromModel).map((tool) => [tool.name, tool]))
  if (!whole.calls.some(({ tool }) => hiding.has(tool))) return { report, raws }
  const shown = new Map(raws)
  const calls = report.calls.map((call, i) => {
    const [tool, { outcome }] = [hiding.get(call.tool), whole.calls[i]!]
    if (tool === undefined || outcome._tag !== "Succeeded") return call
    const content = contentOf(tool, outcome.value)
    shown.set(call.id, { content })
    return { ...call, value: content.flatMap((part) => (part.type === "text" ? [part.text] : [])).join("\n") }
  })
  // the value of the plan is made of whole values
  return { report: { ...Struct.omit(report, ["value"]), calls }, raws: shown }
}
