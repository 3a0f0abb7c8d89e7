/**
 * Tools that run in the browser. Such a tool asks a question, and the client answers with the result. So its call is
 * stored, withdrawn and approved like any other, and a program or a plan may make it too.
 */
import { Contract, Question, Tool } from "@toolscope/core"
import { actElsewhere } from "@toolscope/core/internal/shared/repeats"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"

/** Stored chats depend on this text. The parameters follow it. */
const promptPrefix = "The user's browser runs this call with "
const parseJson = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Json))

/** The parameters of the call, if a tool of the browser has asked this question. */
export const readBrowserCallParams = (prompt: string): Schema.Json | undefined =>
  prompt.startsWith(promptPrefix) ? Option.getOrUndefined(parseJson(prompt.slice(promptPrefix.length))) : undefined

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
  /**
   * Says what the browser does. A write may have happened as soon as the page can get the call. Default `Contract.unknown`.
   *
   * @since 0.4.0
   */
  readonly contract?: Contract.Contract
}

/** The handler only asks, so it may be stopped or suspended at any time. */
const toAskingContract = (contract: Contract.Contract = Contract.unknown): Contract.Contract =>
  contract.effect === "none" ? contract : { ...contract, commit: "marked", interruption: "anywhere" }

/** `toValue` makes the value of the call from the output of the browser. */
export const browserTool = (
  name: string,
  options: BrowserToolOptions<Tool.AnySchema> = {},
  toValue = (output: Schema.Json, _params: unknown): Effect.Effect<Schema.Json> => Effect.succeed(output)
): Tool.Any =>
  Tool.make(name, {
    ...options,
    contract: toAskingContract(options.contract),
    success: Schema.Json,
    failure: BrowserError,
    handler: (params: unknown) =>
      Effect.flatMap(Question.ask({ prompt: promptPrefix + JSON.stringify(params ?? {}), schema: Reply }), (reply) =>
        "error" in reply ? Effect.fail(new BrowserError({ message: reply.error })) : toValue(reply.output, params)
      ).pipe(actElsewhere)
  })
