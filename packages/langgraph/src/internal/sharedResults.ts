/**
 * A call with `once` that gets the result of an earlier one.
 *
 * - **Only the message is shared.** The `update` and the `goto` of a `Command` belong to the first call's step.
 * - **No answer changes hands.** A call that does not run again leaves the answers to its `interrupt`s to the next one of its
 *   task. So we store how many it has used, and in a task with other calls, it neither asks nor starts beside an answer.
 */
import { type ToolCall, ToolMessage } from "@langchain/core/messages"
import { Reply } from "@toolscope/adapter"
import { warnOnce } from "@toolscope/adapter/internal/shared/portable"
import { findOwnMessage, type Output } from "./messages.ts"
import type { Counts } from "./private.ts"

/** This is a stored format. */
export interface Shared {
  readonly langGraph: 1
  readonly content: ToolMessage["content"]
  readonly artifact?: unknown
  /** The key of the first call, with the counts of its task before and after it. */
  readonly counted?: { readonly key: string; readonly before: Counts; readonly after: Counts } | undefined
}

export const toShared = (call: ToolCall, output: Output, counted: Shared["counted"]): Shared => {
  const message = findOwnMessage(output, call.id)
  return { langGraph: 1, content: message?.content ?? "", artifact: message?.artifact, counted }
}

/** The first call may have come through another adapter. */
export const readShared = (value: unknown): Shared => {
  if (Object(value).langGraph === 1) return value as Shared
  return { langGraph: 1, content: typeof value === "string" ? value : JSON.stringify(value ?? null) }
}

export const messageOfShared = ({ id = "", name }: ToolCall, { artifact, content }: Shared): ToolMessage =>
  new ToolMessage({
    status: "success",
    name,
    tool_call_id: id,
    content,
    artifact,
    metadata: { toolscope: { outcome: "Succeeded", shared: true } }
  })

/** The tool has lost its response and made no message, so we make one from the value that its probe has found. */
export const messageOfFound = ({ id = "", name }: ToolCall, value: unknown): ToolMessage =>
  new ToolMessage({ status: "success", name, tool_call_id: id, content: readShared(value).content })

/** See "No answer changes hands". */
export const refuseCompany = ({ name }: ToolCall): Reply => {
  const need = "so beside an interrupt it needs a task of its own"
  warnOnce(
    `"${name}" uses Contract.once, ${need}: remove tasks: false and handleToolErrors: false from the ToolNode, or version: "v1" from createAgent`
  )
  const message = `"${name}" has once, ${need}: call it alone`
  return new Reply("invalid", new TypeError(message), message)
}

/** Without `once`, the log does not know how many answers a call has used in another process. */
export const ambiguousAnswers = ({ name }: ToolCall): Error =>
  new Error(
    `"${name}" has run in another process, so nobody knows which answers of this node were meant for it: give the tool once, or call interrupt in a node of its own`
  )
