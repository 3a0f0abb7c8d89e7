/**
 * The request to run a session, and its reply, as text. The cluster stores both in its own tables, so we encrypt them with the key of the log.
 */
import type { Log } from "@toolscope/core/Log"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { ProgramError, Unreadable } from "../ProgramError.ts"
import { Runner } from "../Runner.ts"
import { findSecrets, type ProgramSecrets } from "./shownInput.ts"

/** A schema that needs no services. */
export type Codec<A> = Schema.ConstraintCodec<A, any>

/** A message that somebody copies to another session cannot be read there. */
export const placeOfMessage = (kind: string, session: string): string => JSON.stringify([kind, session])

const message = <A>(kind: string, schema: Codec<A>) => {
  const asJson = Schema.toCodecJson(schema as Schema.Codec<A>)
  const asText = Schema.fromJsonString(asJson)
  const placeOf = (session: string) => placeOfMessage(kind, session)
  return {
    toJson: (value: A): Effect.Effect<Schema.Json> => Effect.orDie(Schema.encodeEffect(asJson)(value)),
    encode: (session: string, value: A): Effect.Effect<string, never, Runner> =>
      Effect.gen(function* () {
        const { encryption } = yield* Runner
        const text = yield* Effect.orDie(Schema.encodeEffect(asText)(value))
        return encryption?.encode(text, placeOf(session)) ?? text
      }),
    decode: (session: string, stored: string): Effect.Effect<A, ProgramError, Runner> =>
      Effect.flatMap(Runner, ({ encryption }) =>
        Effect.try({
          try: () => encryption?.decode(stored, placeOf(session)) ?? stored,
          catch: (error) => error as Error
        })
      ).pipe(
        Effect.flatMap(Schema.decodeEffect(asText)),
        Effect.mapError(
          ({ message }) =>
            new ProgramError({ session, reason: new Unreadable({ why: `the ${kind} cannot be read: ${message}` }) })
        )
      )
  }
}

export const messagesOf = <I, A, E>(input: Codec<I>, success: Codec<A>, failure: Codec<E>) => ({
  request: message("request", input),
  listSecrets: (): ProgramSecrets => ({
    ...findSecrets(input as Schema.Codec<I>),
    success: findSecrets(success as Schema.Codec<A>),
    failure: findSecrets(failure as Schema.Codec<E>)
  }),
  /** The logs that a caller need not tell of those secrets again. */
  logsThatKnowSecrets: new WeakSet<Log>(),
  reply: message(
    "reply",
    Schema.Exit(success as Schema.Codec<A>, Schema.Union([failure as Schema.Codec<E>, ProgramError]), Schema.Defect())
  )
})

export type Messages<I, A, E> = ReturnType<typeof messagesOf<I, A, E>>
