/**
 * Wraps a `LanguageModel`, so that the calls of each response inside `AiTools.runCalls` run as one turn.
 *
 * - **`effect/ai` chooses the calls.** It gets a toolkit that only notes them. So approvals, truncated responses, and the tools of
 *   clients and providers keep its rules, which `disableToolCallResolution` would switch off.
 */
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import * as Stream from "effect/Stream"
import { type LanguageModel, Prompt, type Response } from "../effectAi.ts"
import type { Kit } from "../tools/toolkit.ts"
import { type Approved, listApproved, runApproved } from "./approvedCalls.ts"
import { CurrentLoop, type Loop } from "./loop.ts"
import { convertTools, type Noted } from "./readCalls.ts"
import type { ResultPart } from "./resultParts.ts"
import { type Emit, runTurn } from "./runTurn.ts"

type Model = LanguageModel.LanguageModel
type Request = LanguageModel.GenerateTextOptions<any>
type Parts = ReadonlyArray<Response.AnyPart>

/** `effect/ai` notes a streamed call early and in any order, and gives it a result itself if the response is then cut off. */
const listOpen = (noted: ReadonlyArray<Noted>, parts: Parts): ReadonlyArray<Noted> => {
  const placeOf = ({ id, name }: Noted, type: "tool-call" | "tool-result"): number =>
    parts.findLastIndex(
      (part) => part.type === type && part.id === id && (type === "tool-result" || part.name === name)
    )
  return noted
    .map((call) => ({ call, place: placeOf(call, "tool-call") }))
    .filter(({ call, place }) => placeOf(call, "tool-result") < place)
    .sort((a, b) => a.place - b.place)
    .map(({ call }) => call)
}

/** `effect/ai` starts all calls at once by default, and a fan-out needs a whole number. */
const limitOf = ({ concurrency }: Request): number =>
  Math.min(typeof concurrency === "number" ? Math.max(1, Math.floor(concurrency)) : Infinity, Number.MAX_SAFE_INTEGER)

interface Noting {
  readonly request: Request
  /** Runs the calls of the response that has these parts. */
  readonly runNoted: (parts: Parts, emit?: Emit) => Effect.Effect<ReadonlyArray<ResultPart>, never, any>
}

const beginNoting = Effect.fnUntraced(function* (loop: Loop, request: Request): Effect.fn.Return<Noting, unknown, any> {
  const kit = (Effect.isEffect(request.toolkit) ? yield* request.toolkit : request.toolkit) as Kit
  // a wrong contract ends the loop before the model is paid
  convertTools(kit.tools)
  const prompt = Prompt.make(request.prompt)
  const concurrency = limitOf(request)
  const generation = { loop, kit, prompt, concurrency }
  const approved = listApproved(prompt)
  const unserved = [...approved]
  const noted: Array<Noted> = []
  const handle = Effect.fnUntraced(function* (name: string, params: unknown, id: string) {
    const at = unserved.findIndex((call) => call.id === id)
    if (at === -1) {
      noted.push({ id, name, params })
      return Stream.empty
    }
    const [{ key }] = unserved.splice(at, 1) as [Approved]
    yield* runApproved(generation, approved)
    return Stream.succeed(loop.approved.results.get(key)!)
  })
  return {
    request: { ...request, toolkit: { tools: kit.tools, handle } } as Request,
    runNoted: (parts, emit) => runTurn(generation, listOpen(noted, parts), emit)
  }
})

/** Returns `undefined` if the generation has no calls for us. */
const begin = Effect.fnUntraced(function* (request: Request): Effect.fn.Return<Noting | undefined, unknown, any> {
  const loop = yield* CurrentLoop
  if (loop === undefined) return undefined
  yield* loop.sessions.endIfSpent
  return request.toolkit === undefined ? undefined : yield* beginNoting(loop, request)
})

type Generate = (request: Request) => Effect.Effect<{ readonly content: Array<Response.AnyPart> }, unknown, any>

const wrapGenerate = (generate: Generate): Generate =>
  Effect.fnUntraced(function* (request) {
    const noting = yield* begin(request)
    if (noting === undefined) return yield* generate(request)
    const response = yield* Effect.provideService(generate(noting.request), CurrentLoop, undefined)
    response.content.push(...(yield* noting.runNoted(response.content)))
    return response
  })

type StreamParts = (request: Request) => Stream.Stream<Response.AnyPart, unknown, any>

/** As in `effect/ai`, the part `finish` comes after the results. */
const streamWithResults = (stream: StreamParts, { request, runNoted }: Noting): ReturnType<StreamParts> => {
  const kept: Array<Response.AnyPart> = []
  const passes = (part: Response.AnyPart): boolean => {
    if (["tool-call", "tool-result", "finish"].includes(part.type)) kept.push(part)
    return part.type !== "finish"
  }
  const results = Stream.callback<Response.AnyPart, never, any>((queue) => {
    const ran = runNoted(kept, (part) => Queue.offerUnsafe(queue, part))
    const finishes = kept.filter(({ type }) => type === "finish")
    return Queue.into(Effect.andThen(ran, Queue.offerAll(queue, finishes)), queue)
  })
  return Stream.concat(Stream.filter(Stream.provideService(stream(request), CurrentLoop, undefined), passes), results)
}

const wrapStream =
  (stream: StreamParts): StreamParts =>
  (request) =>
    Stream.unwrap(
      Effect.map(begin(request), (noting) =>
        noting === undefined ? stream(request) : streamWithResults(stream, noting)
      )
    )

export const wrapModel = (model: Model): Model =>
  ({
    ...model,
    generateText: wrapGenerate((request) => model.generateText(request as never)),
    generateObject: wrapGenerate((request) => model.generateObject(request as never)),
    streamText: wrapStream((request) => model.streamText(request as never))
  }) as Model
