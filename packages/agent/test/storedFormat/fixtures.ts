/**
 * Reads the fixtures of the stored format, and finds the values of each frozen type in them.
 */
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { onTestFinished } from "vitest"
import { StoredNames } from "../../../core/test/golden/storedNames.ts"

export const pathOf = (name: string): string => fileURLToPath(new URL(`../golden/${name}.json`, import.meta.url))

export const readJson = (path: string): any => JSON.parse(readFileSync(path, "utf8"))

export const readFrozenTypes = (): StoredNames =>
  new StoredNames([new URL("../../src/internal/stored/format.ts", import.meta.url)])

/** The frozen types that no other one contains. */
export const roots = [
  ...["ModelParams", "Response", "MessageOptions", "PartOptions", "Look", "NoAnswer", "BackgroundStart"],
  ...["Message", "Shown", "BrowserReply", "FinishedAnswer", "Records", "Memo", "SuspendedState"],
  ...["Tally", "LoaderValue", "WorkRecord", "LeaseHolder"]
]

/** Looks through the JSON of the core and of `effect/ai`, and notes the names in every value of the agent. */
export const findInJson = (names: StoredNames, json: any): void => {
  if (typeof json === "string" && json.startsWith('{"version":1,"calls"')) names.find("Memo", [JSON.parse(json)])
  if (!Predicate.isObjectKeyword(json as unknown)) return
  const find = (type: string, value: unknown) => names.find(type, [value])
  if (json.call === "model" && "params" in json) find("ModelParams", json.params)
  if ("finish" in json && "messages" in json) find("Response", json)
  if ("tally" in json) find("Tally", json.tally)
  if ("added" in json) find("FinishedAnswer", json)
  if ("backgroundCall" in json) find("BackgroundStart", json)
  if (json._tag === "NoAnswer" && "end" in json) find("NoAnswer", json)
  if (json.options?.toolscope) find("role" in json ? "MessageOptions" : "PartOptions", json.options.toolscope)
  if (json.look === 1) find("Look", Object.fromEntries(Object.entries(json).filter(([key]) => key !== "look")))
  if (json.kind === "messages")
    for (const { content } of json.value) {
      find("Message", content)
      find("Shown", content.shown)
    }
  if (json.type === "reply" && json.question.includes("/locate")) find("BrowserReply", json.reply.json)
  for (const field of Object.values(json)) findInJson(names, field)
}

/** The mailboxes of a chat's events, of its other records, and of an owner's list. */
const ofAgent = /#events-\d+$|#control$|^#chats-/

/** Notes the names in the rows of an SQLite log, as `dump` has written them. */
export const findInRows = (names: StoredNames, { mail, ticks }: any): void => {
  for (const { body } of ticks) findInJson(names, JSON.parse(body))
  for (const { body, question, session } of mail) {
    const answer = JSON.parse(body)?.reply.answer
    if (ofAgent.test(session)) names.find("Records", [{ [question.split(/[ #]/)[0]]: answer }])
    else if (question.startsWith("message ")) names.find("Message", [answer])
  }
}

/** A path in a folder that lasts as long as the test. */
export const makeTemporaryPath = (name: string): string => {
  const folder = mkdtempSync(join(tmpdir(), "stored-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return join(folder, name)
}

export const run = <A>(program: Effect.Effect<A, unknown, any>): Promise<A> =>
  Effect.runPromise(Effect.scoped(program) as Effect.Effect<A, unknown>)
