/**
 * Every kind and field in `src/internal/log/stored` has a fixture that a release wrote. So a name that is changed in
 * the source and in its frozen type still fails here. `docs/contributing/replay.md` says how to add a name.
 */
import { assert, describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { readFileSync } from "node:fs"
import { findNames, listUncovered, readFixtures, readFrozenTypes, replay, typesInSessions } from "./storedLogs.ts"
import { listChangedValues } from "./storedNames.ts"

const fixtures = readFixtures()
const readJson = (path: string) => JSON.parse(readFileSync(new URL(path, import.meta.url), "utf8"))

/** The declared names that no session holds, each with its reason. */
const inNoSession: Readonly<Record<string, string>> = {
  "LeftBehind.endUnseen": "such work does not block a fan-out, so no refusal lists it",
  "Question.answer": "an event stores its question while it is open, and only the inbox's rows store it later",
  "Question.by": "as Question.answer",
  "Question.reason": "as Question.answer",
  "SavedError(json).shown": "the live type shares this field with the kind `tool`, whose schema alone can mask an error"
}

/** `durable/test/storedRows.test.ts` finds these in the inbox's rows. */
const isOfInboxEntry = (name: string): boolean => name.startsWith("InboxEntry")

describe("the frozen types", () => {
  const names = readFrozenTypes()
  for (const { sessions } of fixtures) findNames(names, sessions)
  // only 0.3 wrote `answers` and `repeats`, and `agent/test/golden.test.ts` continues this log
  names.find("Tick", readJson("../../../agent/test/golden/0.3.0/repeats.json"))
  // `job/crashes/maxCrashes.test.ts` reads these
  for (const [name, value] of Object.entries(readJson("0.11.0/crashes.json")))
    names.find("Records", [{ [name.split(" ")[0]!]: value }])
  for (const { fields, tag } of readJson("0.11.0/callErrors.json"))
    names.find("CallErrorReason", [{ _tag: tag, ...fields }])

  it("declare every kind and field of the fixtures", () => {
    // 0.3 wrote this field, which nothing reads
    const undeclared = [...names.undeclared].filter((name) => name !== "Doubt(doubt).mayProbe")
    assert.deepStrictEqual(undeclared, [], "users' logs have these names, so the frozen types must keep them")
  })

  it("have a fixture for every kind and field", () => {
    const uncovered = listUncovered(names, [...typesInSessions, "CallErrorReason"]).filter(
      (name) => !isOfInboxEntry(name)
    )
    assert.sameMembers(uncovered, Object.keys(inNoSession), "add a fixture: see docs/contributing/replay.md")
  })

  it("keep every value that a release has stored", () => {
    assert.deepStrictEqual(listChangedValues(names, new URL("./", import.meta.url)), [])
  })
})

describe("a stored log replays as in the release that wrote it", () => {
  // 0.13 did not list a closed doubt once its job had continued
  const gains: Record<string, object> = {
    "0.13.0/stored/Records-waits.json": { closed: [{ kind: "doubt", tool: "pay", closed: { as: "happened" } }] }
  }
  for (const { file, replayed, sessions } of fixtures)
    // a later release may add fields to its results
    it.effect(file, () =>
      Effect.map(replay(sessions), (results) => expect(results).toMatchObject({ ...replayed, ...gains[file] }))
    )
})
