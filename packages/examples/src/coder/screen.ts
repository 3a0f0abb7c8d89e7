/**
 * Shows a chat in the terminal. Output appears line by line above the prompt, so it never cuts into what you type.
 */
import type { Chat } from "@toolscope/agent"
import { clearScreenDown, createInterface, moveCursor } from "node:readline"
import { stripVTControlCharacters } from "node:util"

const prefixLines = (prefix: string, text: unknown): string => String(text).trimEnd().replace(/^/gm, prefix)

/** Escapes control characters, because they could hide a part of the command that you approve. */
const describeCall = (tool: string, params: unknown): string => {
  const { command, find, path, put } = Object(params)
  const diff = tool === "edit" ? `\n${prefixLines("  - ", find)}\n${prefixLines("  + ", put)}` : ""
  return `${tool} ${command ?? path ?? ""}${diff}`.replace(/(?![\n\t])[\p{Cc}\p{Cf}]/gu, encodeURIComponent)
}

const describeEvent = (event: Chat.Event): string => {
  if (event._tag === "Text") return event.delta
  if (event._tag === "Progress") return event.output ?? ""
  if (event._tag === "Called") return `* ${describeCall(event.tool, event.params)}\n`
  if (event._tag === "Result" && event.isFailure) return `! ${event.tool}: ${Object(event.result).message}\n`
  if (event._tag === "Message") return event.from === "user" ? `> ${event.text}\n` : ""
  if (event._tag !== "Ended") return ""
  if (event.end === "Failed") return `[Failed: ${event.why}]\n`
  return `[${event.end === "Suspended" ? "waiting for your answer" : event.end}]\n`
}

export type Screen = ReturnType<typeof openScreen>

export const openScreen = () => {
  const input = createInterface({ input: process.stdin, output: process.stdout })
  // Several approvals may be open. The prompt shows only the oldest, so that "y" means what you see.
  const questions = new Map<string, string>()
  let unfinished = { line: "", tag: "" }
  let isClosed = false
  input.on("close", () => (isClosed = true))
  if (input.terminal) input.on("line", () => input.prompt()).on("close", () => console.log())

  const print = (text: string): void => {
    const [prompt = "> "] = questions.values()
    const { cols, rows } = input.getCursorPos()
    const isNewQuestion = questions.size > 0 && prompt !== input.getPrompt()
    input.setPrompt(prompt)
    if (!input.terminal || isClosed) return void process.stdout.write(isNewQuestion ? `${text}${prompt}\n` : text)
    moveCursor(process.stdout, -cols, -rows)
    clearScreenDown(process.stdout)
    // readline moves up by `rows` before it draws the prompt again
    process.stdout.write(text + "\n".repeat(rows))
    input.prompt(true)
  }
  /** Tracks the open questions, and returns the lines that this event completes. */
  const render = (event: Chat.Event): string => {
    if (event._tag === "Asked")
      questions.set(event.question, `${describeCall(event.tool, event.params)}\nAllow? (y/n) `)
    if (event._tag === "Closed") questions.delete(event.question)
    const text = describeEvent(event)
    if (text === "") return ""
    const needsBreak = unfinished.line !== "" && unfinished.tag !== event._tag
    const output = unfinished.line + (needsBreak ? "\n" : "") + text
    const end = output.lastIndexOf("\n") + 1
    unfinished = { line: output.slice(end), tag: event._tag }
    return stripVTControlCharacters(output.slice(0, end))
  }
  const onInterrupt = (stop: () => void): void => {
    process.on("SIGINT", stop)
    input.on("SIGINT", () => {
      stop()
      input.write("", { ctrl: true, name: "u" })
      print("[Ctrl-D quits]\n")
    })
  }
  /** A terminal already shows the messages that you type. */
  const isEchoed = (event: Chat.Event): boolean => input.terminal && event._tag === "Message"
  return { input, lines: input[Symbol.asyncIterator](), questions, print, render, isEchoed, onInterrupt }
}
