/**
 * Lets the console show the input of a job, although it lacks the schema. Each layer of a `Program` stores which fields of its
 * input have a secret in them. Those records only accumulate, so a later schema never reveals what an earlier one has hidden.
 */
import { hasRedactedPart, shortHash } from "@toolscope/core/internal/shared/runners"
import { storeOf } from "@toolscope/core/internal/shared/store"
import type { Log, LogError } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as Record from "effect/Record"
import type * as Schema from "effect/Schema"

const mask = "<redacted>"

/** The secret fields, or `"all"` for an input that is no plain struct. */
export type Secrets = ReadonlyArray<string> | "all"

const mailboxOf = (program: string): string => `${shortHash(program)}#toolscope-secrets`

export const findSecrets = (input: Schema.Top): Secrets => {
  if (!hasRedactedPart(input as never)) return []
  const isPlainStruct = input.ast._tag === "Objects" && input.ast.encoding === undefined && "fields" in input
  if (!isPlainStruct) return "all"
  return Record.keys(Record.filter(input.fields as Record<string, never>, hasRedactedPart))
}

export const storeSecrets = (log: Log, program: string, secrets: Secrets): Effect.Effect<unknown, LogError> =>
  log.post(mailboxOf(program), {
    question: shortHash(JSON.stringify(secrets)),
    askedAt: 0,
    reply: { answer: { version: 1, secrets } }
  })

/** Masks the whole input of a `Program` that no runner has described. */
export const maskInput = (log: Log, program: string, input: Schema.Json): Effect.Effect<Schema.Json, LogError> =>
  Effect.map(storeOf(log).readMailbox(mailboxOf(program)), (records) => {
    const all = records.map(({ reply }): Secrets => Object(Object(reply).answer).secrets ?? "all")
    const fields = all.flat()
    if (all.length === 0 || all.includes("all")) return mask
    if (!Predicate.isObject(input)) return fields.length === 0 ? input : mask
    return Record.map(input as Record<string, Schema.Json>, (value, name) => (fields.includes(name) ? mask : value))
  })
