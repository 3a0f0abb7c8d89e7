/**
 * A user's message in the form that both protocols share. Loads its files, and compares it with the version that the
 * chat has.
 */
import type { Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import type { Chunk } from "../provider/passed.ts"
import type { Attachment } from "../service/methods/methods.ts"
import type { SentMessage } from "../service/methods/queued.ts"
import type { Exchange } from "./exchanges.ts"
import { base64OrUrlOf, parseFileUrl } from "./files.ts"
import { type Failure, type Refusal, refuse, type AuthenticatedRequest } from "./http.ts"
import { readDisplayData, type Shown, toDisplayData } from "./displayData.ts"

export interface ClientFile extends Omit<Attachment, "data"> {
  readonly url: string
}

export interface UserMessage {
  readonly id: string
  readonly parts: ReadonlyArray<{ readonly type: "text"; readonly text: string } | ClientFile>
  /** Absent if the protocol has nothing beside texts and files. */
  readonly shown?: Shown
}

export type ContentPart = Exclude<Tool.ModelOutput, string>[number]

type ChatAccess = Pick<AuthenticatedRequest, "chat" | "owner"> & { readonly id: string }

const stringOr = (value: unknown, fallback: string): string => (typeof value === "string" ? value : fallback)

const toMessageParts = ({ filename, mediaType, text, type, url }: Chunk): UserMessage["parts"] => {
  if (type === "text") return [{ type, text: stringOr(text, "") }]
  if (type !== "file") return []
  const name = typeof filename === "string" && { fileName: filename }
  return [{ type, url: stringOr(url, ""), mediaType: stringOr(mediaType, "application/octet-stream"), ...name }]
}

/** Reads a message of `useChat`. */
export const fromUiMessage = (message: Parameters<typeof toDisplayData>[0] & { readonly id: string }): UserMessage => ({
  id: message.id,
  parts: message.parts.flatMap(toMessageParts),
  shown: toDisplayData(message)
})

/**
 * Accepts an http(s) URL, which goes to the provider unchanged, or a data URL in base64. Other schemes could name
 * files of the server, and so could data that is not base64.
 */
const parseFileData = (url: string): Effect.Effect<Attachment["data"], Refusal> => {
  if (url === "")
    return refuse(400, "the history has no content for a file of this message: attach it again, or remove it")
  if (/^https?:\/\//i.test(url) && URL.canParse(url)) return Effect.succeed(new URL(url))
  const [dataUrlPrefix] = /^data:[^,]*;base64,/.exec(url) ?? []
  const data = url.slice(dataUrlPrefix?.length)
  if (dataUrlPrefix !== undefined && !/[^\w\s+/=-]/.test(data)) return Effect.succeed(data)
  return refuse(400, "the URL of a file must be a data URL in base64, or begin with http:// or https://")
}

/**
 * Returns the parts with the content of their files. After a reload, the page has only our own URLs of the files, so
 * we load those from the chat.
 */
export const loadMessageContent = Effect.fnUntraced(function* (
  { chat, id: chatId, owner }: ChatAccess,
  userMessage: UserMessage
): Effect.fn.Return<ReadonlyArray<ContentPart>, Failure> {
  const readStoredFiles = yield* Effect.cached(chat.files(chatId, { owner }))
  const parts: Array<ContentPart> = []
  for (const part of userMessage.parts) {
    if (part.type === "text") {
      parts.push(part)
      continue
    }
    const { url, ...file } = part
    const [messageNumber, fileIndex] = parseFileUrl(chatId, url) ?? []
    const isOurUrl = messageNumber !== undefined && fileIndex !== undefined
    const storedFile = isOurUrl ? (yield* readStoredFiles).get(messageNumber)?.[fileIndex] : undefined
    parts.push({ ...file, data: storedFile?.data ?? (yield* parseFileData(url)) })
  }
  return parts
})

export const joinTextParts = ({ parts }: UserMessage): string =>
  parts.flatMap((part) => (part.type === "text" ? part.text : [])).join("\n")

/**
 * A regeneration drops the blank parts of its message, so a comparison must ignore blank lines and the placeholder for
 * an empty message.
 */
const normalizeText = (text: string): string =>
  text
    .replace(/^\(empty message\)$/, "")
    .replaceAll(/\n\s*\n/g, "\n")
    .trim()

const listDataParts = ({ parts = [] }: Shown): ReadonlyArray<Chunk> =>
  parts.filter(({ type }) => type !== "text" && type !== "file")

interface StoredContent {
  readonly text: string
  readonly shown: Shown
  readonly fileCount: number
  /** The number of the message that holds the files. */
  readonly filesMessageNumber: number
  readonly readFiles: Effect.Effect<ReadonlyArray<Attachment> | undefined, Failure>
}

const matchesContent = Effect.fnUntraced(function* (
  chatId: string,
  { fileCount, filesMessageNumber, readFiles, shown, text }: StoredContent,
  userMessage: UserMessage
): Effect.fn.Return<boolean, Failure> {
  const clientFiles = userMessage.parts.filter((part) => part.type === "file")
  if (normalizeText(joinTextParts(userMessage)) !== normalizeText(text) || clientFiles.length !== fileCount)
    return false
  if (!Equal.equals(listDataParts(shown), listDataParts(userMessage.shown ?? shown))) return false
  const readStoredFiles = yield* Effect.cached(readFiles)
  for (const [i, { url, ...file }] of clientFiles.entries()) {
    if (url === "" || Equal.equals(parseFileUrl(chatId, url), [filesMessageNumber, i])) continue
    const storedFile = (yield* readStoredFiles)?.[i]
    const data = url.startsWith("data:") ? url : (URL.parse(url) ?? url)
    if (storedFile === undefined || base64OrUrlOf(storedFile) !== base64OrUrlOf({ ...file, data })) return false
  }
  return true
})

/** Whether the client's message has the content that the chat knows under its id. */
export const matchesStoredMessage = (
  { chat, id: chatId, owner }: ChatAccess,
  { filesMessageNumber, message: { files = [], text }, shown }: Exchange,
  userMessage: UserMessage
): Effect.Effect<boolean, Failure> => {
  const readAllFiles = Effect.suspend(() => chat.files(chatId, { owner }))
  const readFiles = Effect.map(readAllFiles, (filesByMessage) => filesByMessage.get(filesMessageNumber))
  return matchesContent(chatId, { text, shown, fileCount: files.length, filesMessageNumber, readFiles }, userMessage)
}

/** As `matchesStoredMessage`, for a message that has no exchange yet. */
export const matchesSentMessage = (
  chatId: string,
  sent: SentMessage,
  userMessage: UserMessage
): Effect.Effect<boolean, Failure> => {
  const { files, number, text } = sent
  const fileFields = { fileCount: files.length, filesMessageNumber: number, readFiles: Effect.succeed(files) }
  return matchesContent(chatId, { text, shown: readDisplayData(sent), ...fileFields }, userMessage)
}
