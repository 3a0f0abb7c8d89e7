/**
 * Lets the console show the input of a job, although it lacks the schema. Each layer of a `Program`, and each caller with a secret,
 * stores which fields of its input have a secret in them.
 * Those records only accumulate, so a later schema never reveals what an earlier one has hidden.
 * A field that no record names is masked too. The same goes for the job's result and its failure.
 */
import { hasRedactedPart, shortHash } from "@toolscope/core/internal/shared/runners"
import { storeOf } from "@toolscope/core/internal/shared/store"
import type { Log, LogError } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as Record from "effect/Record"
import type * as Schema from "effect/Schema"

const mask = "<redacted>"

export type Secrets = {
  /** The secret fields, or `"all"` for an input that is no plain struct. */
  readonly secrets: ReadonlyArray<string> | "all"
  /** Every field of a struct or a class. */
  readonly fields?: ReadonlyArray<string>
}

/** Those of the input, and since 0.15 those of the result and the failure. */
export type ProgramSecrets = Secrets & {
  readonly success?: Secrets
  readonly failure?: Secrets
}

const mailboxOf = (program: string): string => `${shortHash(program)}#toolscope-secrets`

export const findSecrets = (input: Schema.Top): Secrets => {
  const fields = "fields" in input ? (input.fields as Record<string, never>) : undefined
  const names = fields && { fields: Record.keys(fields) }
  if (!hasRedactedPart(input as never)) return { secrets: [], ...names }
  if (fields === undefined || input.ast._tag !== "Objects" || input.ast.encoding !== undefined)
    return { secrets: "all" }
  return { secrets: Record.keys(Record.filter(fields, hasRedactedPart)), ...names }
}

export const storeSecrets = (log: Log, program: string, secrets: ProgramSecrets): Effect.Effect<unknown, LogError> =>
  log.post(mailboxOf(program), {
    question: shortHash(JSON.stringify(secrets)),
    askedAt: 0,
    reply: { answer: { version: 1, ...secrets } }
  })

const readSecrets = (log: Log, program: string): Effect.Effect<ReadonlyArray<ProgramSecrets>, LogError> =>
  Effect.map(storeOf(log).readMailbox(mailboxOf(program)), (records) =>
    records.map(({ reply }): ProgramSecrets => ({ secrets: "all", ...Object(reply).answer }))
  )

/** Masks the whole of a value that no runner has described. */
const maskValue = (value: Schema.Json, all: ReadonlyArray<Secrets>): Schema.Json => {
  const hidden = all.flatMap(({ secrets }) => secrets)
  if (all.length === 0 || all.some(({ secrets }) => secrets === "all")) return mask
  if (!Predicate.isObject(value)) return hidden.length === 0 ? value : mask
  const isShown = (name: string) => !hidden.includes(name) && all.some(({ fields }) => fields?.includes(name) ?? true)
  return Record.map(value as Record<string, Schema.Json>, (field, name) => (isShown(name) ? field : mask))
}

export const maskInput = (log: Log, program: string, input: Schema.Json): Effect.Effect<Schema.Json, LogError> =>
  Effect.map(readSecrets(log, program), (all) => maskValue(input, all))

export const maskResult = (
  log: Log,
  program: string,
  schema: "success" | "failure",
  value: Schema.Json
): Effect.Effect<Schema.Json, LogError> =>
  Effect.map(readSecrets(log, program), (all) =>
    maskValue(
      value,
      all.flatMap((secrets) => secrets[schema] ?? [])
    )
  )
