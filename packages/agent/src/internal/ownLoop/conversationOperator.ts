/**
 * The operator `AiTools.conversation`: it wraps the Effect or Stream that replies to one message of the user. It provides a
 * `Reply` to the calls inside, and records whether that work fails or is stopped.
 *
 * Unless `rememberStops` is `false`, a *stop recorder* keeps the calls of a stopped reply, so that later replies learn of them.
 */
import type * as Cause from "effect/Cause"
import * as Channel from "effect/Channel"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { Reply, CurrentReply, validateConversationArguments } from "../tools/conversation.ts"
import { findOrCreateUserMessage } from "../tools/userMessages.ts"
import { checkProviderRequests } from "./bypass.ts"
import { effectWithEnding, type AddEndingFinalizer, streamWithEnding } from "./stops/ending.ts"
import { CurrentStopRecorder, StopRecorder } from "./stops/stopRecorder.ts"

interface Options {
  readonly holdRepeats?: Reply["holdRepeats"]
  readonly messageId?: string | undefined
  readonly rememberStops?: boolean | undefined
}

const recordReplyFailure = (cause: Cause.Cause<unknown>): Effect.Effect<void> =>
  Effect.map(Effect.service(CurrentReply), (reply) => reply?.message.recordFailure(cause))

const concludeStopsOnEnd = (onEnding: AddEndingFinalizer): Effect.Effect<void> =>
  CurrentStopRecorder.use((stopRecorder) => onEnding((ending) => stopRecorder!.concludeReply(ending)))

export const conversationOperator = (name: string, options: Options): ((work: any) => any) => {
  const makeReplyServices = Effect.fnUntraced(function* (work: object): Effect.fn.Return<Context.Context<never>> {
    const mistake = validateConversationArguments(name, options)
    if (mistake !== undefined) throw new TypeError(`AiTools.conversation: ${mistake}`)
    const message = findOrCreateUserMessage(
      { conversation: name, messageId: options.messageId },
      work,
      yield* Effect.fiber
    )
    const reply = new Reply(name, options.holdRepeats, message)
    const stopRecorder = options.rememberStops !== false ? new StopRecorder(reply) : undefined
    return (yield* checkProviderRequests).pipe(
      Context.add(CurrentReply, reply),
      Context.add(CurrentStopRecorder, stopRecorder)
    )
  })
  const aroundEffect = Effect.fnUntraced(function* (work: Effect.Effect<unknown, unknown, unknown>) {
    const services = yield* makeReplyServices(work)
    const recordingFailure = Effect.onError(work, recordReplyFailure)
    const recordingStops = effectWithEnding((onEnding) =>
      Effect.andThen(concludeStopsOnEnd(onEnding), recordingFailure)
    )
    return yield* Effect.provideContext(options.rememberStops !== false ? recordingStops : recordingFailure, services)
  })
  // Build the stream from a channel. `Stream.unwrap` would run the set-up in a context of its own, and
  // `findOrCreateUserMessage` compares contexts to recognise the user's message.
  const aroundStream = (work: Stream.Stream<unknown, unknown>): Stream.Stream<unknown, unknown> =>
    Stream.fromChannel(
      Channel.fromTransform(
        Effect.fnUntraced(function* (upstream, scope) {
          const services = yield* makeReplyServices(work)
          const recordingFailure = Stream.tapCause(work, recordReplyFailure)
          const recordingStops = streamWithEnding((onEnding) =>
            Effect.as(concludeStopsOnEnd(onEnding), recordingFailure)
          )
          const { channel } = Stream.provideContext(
            options.rememberStops !== false ? recordingStops : recordingFailure,
            services
          )
          return yield* Channel.toTransform(channel)(upstream, scope)
        })
      )
    )
  return (work) => (Effect.isEffect(work) ? aroundEffect(work) : aroundStream(work))
}
