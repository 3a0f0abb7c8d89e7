/**
 * Reads the `UIMessage`s of a conversation that began elsewhere. Every call in them gets an end, so none can run or be approved.
 *
 * An *exchange* is a message of the user with the assistant's messages that answer it. With the option `showValues`,
 * the browser gets the whole value of a tool, and otherwise only what `toModelOutput` makes of it.
 */
import { asJson, type importChat, importSdkMessages } from "@toolscope/agent/internal/shared/chats"
import { convertToModelMessages, isToolUIPart, type ToolSet, type UIMessage, validateUIMessages } from "ai"
import * as Struct from "effect/Struct"
import { convertToLanguageModelPrompt } from "./aiInternals.ts"

type ImportedExchange = Parameters<typeof importChat>[3][number]
type Part = UIMessage["parts"][number]

/** Gives a call that has no final result an error as its result. */
const closeToolPart = (part: Part): Part => {
  // Drop the order of the async calls. With it, the SDK would give each call a running result before its final one,
  // and we keep only one.
  if (part.type === "step-start") return Struct.omit(part, ["lateToolCallIds", "runningToolResults"])
  if (!isToolUIPart(part)) return part
  // A part with an `outcome` comes from our own history, which marks every call of the server as `providerExecuted` so
  // that the browser does not run it. Remove that mark.
  const unmarked = { ...part, ...(part.toolMetadata?.["outcome"] !== undefined && { providerExecuted: false }) }
  const hasFinalResult = part.state.startsWith("output-") && !("preliminary" in part && part.preliminary)
  if (hasFinalResult) return unmarked
  const hasNotRun =
    part.state === "approval-requested" || part.state === "input-streaming" || part.approval?.approved === false
  const errorText = hasNotRun ? "The call did not start." : "The outcome of the call is unknown. It may have happened."
  const clearedFields = { approval: undefined, output: undefined, preliminary: undefined, providerExecuted: false }
  return { ...unmarked, ...clearedFields, input: part.input ?? {}, state: "output-error", errorText } as unknown as Part
}

/**
 * Whether Toolscope has written this message. Without `showValues`, its outputs have already passed `toModelOutput`.
 */
const isFromToolscope = ({ parts }: UIMessage): boolean =>
  parts.some((part) => isToolUIPart(part) && part.toolMetadata?.["outcome"] !== undefined)

export const convertImportedMessages = async (
  givenMessages: ReadonlyArray<UIMessage>,
  tools: ToolSet,
  showValues: boolean
): Promise<ReadonlyArray<ImportedExchange>> => {
  const { messages } = asJson({ messages: givenMessages }) as unknown as { readonly messages: Array<UIMessage> }
  await validateUIMessages({ messages })
  const exchanges: Array<{ readonly message?: UIMessage; readonly answers: Array<UIMessage> }> = []
  const userMessageIds = new Set<string>()
  for (const [index, message] of messages.entries()) {
    if (message.role === "system")
      throw new TypeError(`chats.import(): messages[${index}] is a system message: pass its text as instructions`)
    if (message.role === "user") {
      if (message.id === "" || userMessageIds.has(message.id))
        throw new TypeError(`chats.import(): messages[${index}] needs an id of its own`)
      userMessageIds.add(message.id)
      exchanges.push({ message, answers: [] })
      continue
    }
    if (exchanges.length === 0) exchanges.push({ answers: [] })
    // Rename ids such as `answer-3`, which later replies of this chat will get.
    const id = message.id.replace(/^answer-\d+$/, "imported-$&")
    exchanges.at(-1)!.answers.push({ ...message, id, parts: message.parts.map(closeToolPart) })
  }
  return Promise.all(
    exchanges.map(async (exchange) => {
      const prompt = {
        instructions: undefined,
        messages: await convertToModelMessages(exchange.answers, {
          // Pass no tools if the outputs have already passed `toModelOutput`, which must not run twice.
          tools: !showValues && exchange.answers.some(isFromToolscope) ? {} : tools
        })
      }
      const converted = await convertToLanguageModelPrompt({
        prompt,
        supportedUrls: {},
        // Download nothing: `null` leaves the address of a file as it is.
        download: (files) => Promise.resolve(files.map(() => null))
      })
      // `answers` are the messages for the browser, and `answered` the same messages as the model reads them.
      return { ...(asJson(exchange) as object), answered: importSdkMessages(converted) } as ImportedExchange
    })
  )
}
