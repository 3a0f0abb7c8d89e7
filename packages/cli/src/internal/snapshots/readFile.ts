/** Reads a snapshot or the state of an agent, and refuses one that is damaged, forged, or cannot continue safely. */
import * as TextFile from "@toolscope/core/internal/shared/textFile"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { createHmac, timingSafeEqual } from "node:crypto"
import { readFileSync } from "node:fs"
import { describe } from "../describe.ts"
import { AgentState, NotImportable, type SavedCall, Snapshot } from "./format.ts"

export interface SnapshotFile {
  readonly snapshot: Snapshot
  readonly agent?: AgentState
}

export const readSnapshotFile = (path: string): SnapshotFile => {
  const text = TextFile.decode(readFileSync(path))
  const json = Result.getOrThrowWith(
    Result.try((): unknown => JSON.parse(text)),
    (error) => new NotImportable(`it is not JSON: ${describe(error)}`)
  )
  const isAgent = Predicate.hasProperty(json, "history")
  const agent = isAgent ? decode(AgentState, json, "the state of an agent") : undefined
  const snapshot = agent?.snapshot ?? decode(Snapshot, json, "a snapshot")
  checkSignature((isAgent ? Reflect.get(json, "snapshot") : json) as Record<string, unknown>)
  const obstacles = [...(snapshot.fanout.obstacles ?? []), ...snapshot.fanout.calls.flatMap(listChildRunObstacles)]
  if (obstacles.length > 0)
    throw new NotImportable(
      `${obstacles.join("; ")}. Finish it with the release that took it, or check its effects and start a new run`
    )
  return { snapshot, ...(agent && { agent }) }
}

const decode = <A>(schema: Schema.Codec<A, unknown>, json: unknown, what: string): A =>
  Result.getOrThrowWith(
    Schema.decodeUnknownResult(schema)(json),
    ({ message }) => new NotImportable(`it is not ${what}: ${message.replaceAll(/\s*\n\s*/g, " ")}`)
  )

const checkSignature = ({ signature, ...signed }: Record<string, unknown>): void => {
  const key = process.env["TOOLSCOPE_SNAPSHOT_KEY"] ?? ""
  if (key === "") {
    if (signature !== undefined) throw new NotImportable("it is signed: set TOOLSCOPE_SNAPSHOT_KEY to its key")
    return
  }
  const expected = createHmac("sha256", key).update(JSON.stringify(signed, sortKeys)).digest()
  const givenSignature = Buffer.from(typeof signature === "string" ? signature : "", "base64")
  if (givenSignature.length !== expected.length || !timingSafeEqual(givenSignature, expected))
    throw new NotImportable(
      "its signature is missing or wrong: it was changed, or not signed with TOOLSCOPE_SNAPSHOT_KEY"
    )
}

/** The signature ignores the order of keys, which a database may change. */
const sortKeys = (_key: string, value: unknown): unknown =>
  Predicate.isObject(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value

/** A handler that waits runs again from its top. No log has its child runs, so they run again too. */
const listChildRunObstacles = (call: SavedCall): ReadonlyArray<string> => {
  if (call.state !== "waiting" && call.state !== "idle") return []
  const innerCalls = listCallsInside(call)
  if (innerCalls.some(({ state }) => state === "waiting")) return [`call ${call.id} is suspended inside a child run`]
  const effects = [...call.effects.filter(({ adopted }) => adopted), ...innerCalls.flatMap(({ effects }) => effects)]
  const keys = effects.flatMap(({ key, state }) => (state === "absent" ? [] : [key]))
  return keys.length === 0 ? [] : [`call ${call.id} would repeat the effects of its child runs (${keys.join(", ")})`]
}

const listCallsInside = ({ nested }: SavedCall): ReadonlyArray<SavedCall> =>
  nested.flatMap((child) => child?.calls.flatMap((call) => [call, ...listCallsInside(call)]) ?? [])
