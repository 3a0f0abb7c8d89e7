/**
 * The messages of a story. A chat stores with each message what its page shows, so a reviewer reads what the user read.
 */
import type { Json } from "@toolscope/core/Format"
import type { Facts } from "@toolscope/core/internal/shared/story"
import type { Said } from "./types.ts"

type Message = Facts["messages"][number] & { readonly isUnread?: boolean }

export const fieldsOf = (json: unknown): { readonly [key: string]: Json | undefined } => Object(json) as never

const listOf = (json: Json | undefined): ReadonlyArray<Json> => (Array.isArray(json) ? (json as Array<Json>) : [])

const wordsOf = (...values: ReadonlyArray<Json | undefined>): string =>
  values.filter((one) => typeof one === "string").join(", ")

/** One line for a part of the page or of the model's message. */
const describePart = (part: Json): ReadonlyArray<string> => {
  const { data, errorText, fileName, filename, input, mediaType, output, state, text, title, toolName, url } =
    fieldsOf(part)
  const type = wordsOf(fieldsOf(part)["type"])
  if (type === "text") return [wordsOf(text)]
  if (type === "file") return [`[attachment: ${wordsOf(fileName, filename, mediaType)}]`]
  if (type.startsWith("source-")) return [`[source: ${wordsOf(title, url)}]`]
  if (type.startsWith("data-")) return [`[${type}: ${JSON.stringify(data ?? null)}]`]
  if (type !== "dynamic-tool" && !type.startsWith("tool-")) return []
  const end = output === undefined ? wordsOf(state, errorText) : JSON.stringify(output)
  return [`[${wordsOf(toolName ?? type.slice("tool-".length))}(${JSON.stringify(input ?? {})}) → ${end}]`]
}

const describeParts = (parts: Json | undefined): string => listOf(parts).flatMap(describePart).join("\n")

const textOfMessage = (content: unknown): string => {
  if (typeof content === "string") return content
  const { parts, shown, signal, text } = fieldsOf(content)
  if (signal === "halt") return "The chat was stopped."
  if (typeof text !== "string") return JSON.stringify(content)
  // the text and the files are those that the model got, whatever else a sender has put into `shown`
  const data = listOf(fieldsOf(shown)["parts"]).filter((part) => wordsOf(fieldsOf(part)["type"]).startsWith("data-"))
  return [describeParts(parts) || text, describeParts(data)].filter((lines) => lines !== "").join("\n")
}

const noteOfMessage = (content: unknown, isUnread: boolean): string | undefined => {
  if (isUnread) return "came later, and is not read yet"
  const { again, replaces } = fieldsOf(content)
  if (replaces === undefined) return undefined
  return again === true ? "asks for another answer" : "replaces an earlier message and all after it"
}

const isImported = (message: Message | undefined): boolean => fieldsOf(message?.content)["answered"] !== undefined

const tell = (message: Message): ReadonlyArray<Said> => {
  const { at, content, isUnread = false } = message
  const { context, key, shown, signal } = fieldsOf(content)
  const isOurs = signal !== undefined || (typeof key === "string" && key.startsWith("toolscope/"))
  const note = noteOfMessage(content, isUnread)
  const said: Said = { kind: "said", by: isOurs ? "runtime" : "user", text: textOfMessage(content), at, context, note }
  if (!isImported(message)) return [said]
  const { answers, isHidden } = fieldsOf(shown)
  const answered = listOf(answers).map((answer): Said => ({
    kind: "said",
    by: "model",
    at,
    text: describeParts(fieldsOf(answer)["parts"]),
    note: "imported"
  }))
  return isHidden === true ? answered : [{ ...said, note: "imported" }, ...answered]
}

export const saidIn = (
  messages: ReadonlyArray<Message>
): ReadonlyArray<readonly [before: string | undefined, Said]> => {
  const keys = new Set<Json>()
  return messages.flatMap((message, i) => {
    const { key, signal } = fieldsOf(message.content)
    const endsImport = signal === "halt" && isImported(messages[i - 1])
    if (signal === "withdraw" || endsImport || (key !== undefined && keys.has(key))) return []
    if (key !== undefined) keys.add(key)
    return tell(message).map((said) => [message.before, said] as const)
  })
}
