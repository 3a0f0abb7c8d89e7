/**
 * Tools that run in the browser. Such a tool asks a question, and the client answers with the result. So its call is
 * stored, withdrawn and approved like any other, and a program or a plan may make it too.
 */
import { Contract, Question, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"

/** Stored chats depend on this text. The parameters follow it. */
const prefix = "The user's browser runs this call with "
const parse = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Json))

/** The parameters of the call, if a tool of the browser has asked this question. */
export const browserParams = (prompt: string): Schema.Json | undefined =>
  prompt.startsWith(prefix) ? Option.getOrUndefined(parse(prompt.slice(prefix.length))) : undefined

const Reply = Schema.Union([Schema.Struct({ output: Schema.Json }), Schema.Struct({ error: Schema.String })])
export type Reply = typeof Reply.Type

class BrowserError extends Schema.TaggedError<BrowserError>()("BrowserError", { message: Schema.String }) {}

/**
 * @since 0.3.0
 */
export interface BrowserToolOptions<P extends Tool.AnySchema> {
  readonly description?: string
  /** Default: no parameters. */
  readonly parameters?: P
  /** Says which calls the user must approve before the browser gets them. Default `"never"`. */
  readonly approval?: Tool.Approval<Tool.Value<P>>
}

export const browserTool = (name: string, options: BrowserToolOptions<Tool.AnySchema> = {}): Tool.Any =>
  Tool.make(name, {
    ...options,
    // the server changes nothing, and cannot know what the browser does
    contract: Contract.readOnly,
    success: Schema.Json,
    failure: BrowserError,
    handler: (params: unknown) =>
      Effect.flatMap(Question.ask({ prompt: prefix + JSON.stringify(params ?? {}), schema: Reply }), (reply) =>
        "error" in reply ? Effect.fail(new BrowserError({ message: reply.error })) : Effect.succeed(reply.output)
      )
  })
