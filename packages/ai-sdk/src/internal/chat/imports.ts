/**
 * Reads the `UIMessage`s of a conversation that began elsewhere. Every call in them gets an end, so none can run or be approved.
 */
import { asJson, type importChat, promptOf } from "@toolscope/agent/internal/shared/chats"
import { convertToModelMessages, isToolUIPart, type ToolSet, type UIMessage, validateUIMessages } from "ai"
import * as Struct from "effect/Struct"
import { convertToLanguageModelPrompt } from "./aiInternals.ts"

type Imported = Parameters<typeof importChat>[3][number]
type Part = UIMessage["parts"][number]

const ended = (part: Part): Part => {
  // with the order of its async calls, the SDK would give each a running result first, and we keep only one
  if (part.type === "step-start") return Struct.omit(part, ["lateToolCallIds", "runningToolResults"])
  if (!isToolUIPart(part)) return part
  // our own histories mark every call of the server in this way, so that the browser does not run it
  const own = { ...part, ...(part.toolMetadata?.["outcome"] !== undefined && { providerExecuted: false }) }
  if (part.state.startsWith("output-") && !("preliminary" in part && part.preliminary)) return own
  const hasNotRun =
    part.state === "approval-requested" || part.state === "input-streaming" || part.approval?.approved === false
  const errorText = hasNotRun ? "The call did not start." : "The outcome of the call is unknown. It may have happened."
  const cleared = { approval: undefined, output: undefined, preliminary: undefined, providerExecuted: false }
  return { ...own, ...cleared, input: part.input ?? {}, state: "output-error", errorText } as unknown as Part
}

/** Without `showValues`, our own histories have what `toModelOutput` has already made. */
const isOurs = ({ parts }: UIMessage): boolean =>
  parts.some((part) => isToolUIPart(part) && part.toolMetadata?.["outcome"] !== undefined)

export const importedFrom = async (
  given: ReadonlyArray<UIMessage>,
  tools: ToolSet,
  showValues: boolean
): Promise<ReadonlyArray<Imported>> => {
  const { messages } = asJson({ messages: given }) as unknown as { readonly messages: Array<UIMessage> }
  await validateUIMessages({ messages })
  const groups: Array<{ readonly message?: UIMessage; readonly answers: Array<UIMessage> }> = []
  const ids = new Set<string>()
  for (const [i, message] of messages.entries()) {
    if (message.role === "system")
      throw new TypeError(`chats.import(): messages[${i}] is a system message: pass its text as instructions`)
    if (message.role === "user") {
      if (message.id === "" || ids.size === ids.add(message.id).size)
        throw new TypeError(`chats.import(): messages[${i}] needs an id of its own`)
      groups.push({ message, answers: [] })
      continue
    }
    if (groups.length === 0) groups.push({ answers: [] })
    // later answers get such ids
    const id = message.id.replace(/^answer-\d+$/, "imported-$&")
    groups.at(-1)!.answers.push({ ...message, id, parts: message.parts.map(ended) })
  }
  return Promise.all(
    groups.map(async (group) => {
      const prompt = {
        instructions: undefined,
        messages: await convertToModelMessages(group.answers, {
          tools: !showValues && group.answers.some(isOurs) ? {} : tools
        })
      }
      const converted = await convertToLanguageModelPrompt({
        prompt,
        supportedUrls: {},
        download: (files) => Promise.resolve(files.map(() => null))
      })
      return { ...(asJson(group) as object), answered: promptOf(converted) } as Imported
    })
  )
}
