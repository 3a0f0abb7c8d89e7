/**
 * Turns the tools of the AI SDK into those of an agent. The SDK never sees their calls, so they run as they do inside a program.
 */
import { ChatRoutes } from "@toolscope/agent"
import * as Tool from "@toolscope/core/Tool"
import type { ModelOutput } from "@toolscope/promise"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { innerTool } from "../code.ts"
import { type Callable, hidesValue } from "../inProgram.ts"
import { Reading } from "../reading.ts"
import { makeAround } from "../scope.ts"
import { currentChat } from "./context.ts"
import type { ChatsOptions } from "./types.ts"
import type { Verdicts } from "./verdicts.ts"

export interface Converted {
  readonly tools: ReadonlyArray<Tool.Any>
  readonly background: ReadonlyArray<Tool.Any>
  /** The tools that the provider runs. */
  readonly provided: { readonly [name: string]: object }
}

const readContent = Schema.decodeUnknownOption(
  Schema.NonEmptyArray(
    Schema.Union([
      Schema.Struct({ type: Schema.Literal("text"), text: Schema.String }),
      Schema.Struct({
        type: Schema.Literals(["file", "file-data", "image-data", "media"]),
        mediaType: Schema.String,
        data: Schema.Union([
          Schema.String,
          Schema.Struct({ data: Schema.String }),
          Schema.Struct({ url: Schema.URLFromString })
        ])
      })
    ])
  )
)

/** The value is what `toModelOutput` has made. Content becomes texts and files, and any other value becomes text. */
const contentOf = (value: unknown): ModelOutput =>
  Option.getOrUndefined(readContent(value))?.map((part) => {
    if (part.type === "text") return part
    const { data, mediaType } = part
    return { type: "file", mediaType, data: typeof data === "string" ? data : "url" in data ? data.url : data.data }
  }) ?? (typeof value === "string" ? value : JSON.stringify(value ?? null))

const isProvided = (tool: object): boolean => "isProviderExecuted" in tool && tool.isProviderExecuted === true

export const convert = async (options: ChatsOptions, verdicts: Verdicts): Promise<Converted> => {
  const { contracts = {}, settings = {}, tools = {} } = options
  const conversation = {
    around: makeAround(),
    reading: new Reading({}),
    outer: () => ({ toolCallId: "", messages: [], context: currentChat() })
  }
  const toolOf = async (name: string, given: object): Promise<Tool.Any> => {
    if (Tool.isTool(given)) return given
    const definition = verdicts.synchronous(name, given as Callable)
    const { approver } = settings[name] ?? {}
    const more = {
      ...(approver === undefined ? {} : { approver }),
      ...(hidesValue(definition) ? { toModelOutput: contentOf, wholeInPrograms: true } : {})
    }
    const made = (await innerTool(
      name,
      definition,
      { contracts, settings } as never,
      conversation,
      more
    )) as unknown as Tool.Any
    if ((given as Partial<Callable>).execute !== undefined) return made
    const { approval, contract, description, parameters } = made
    return ChatRoutes.browserTool(name, { contract, description, parameters, approval: approval as never })
  }
  const entries = Object.entries(tools)
  const made = await Promise.all(entries.flatMap(([name, tool]) => (isProvided(tool) ? [] : [toolOf(name, tool)])))
  const isBackground = ({ name }: Tool.Any) => settings[name]?.background === true
  return {
    tools: made.filter((tool) => !isBackground(tool)),
    background: made.filter(isBackground),
    provided: Object.fromEntries(entries.filter(([, tool]) => isProvided(tool)))
  }
}
