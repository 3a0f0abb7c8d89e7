/**
 * Plays one task in one arm, and judges it. Every arm reaches its model through the AI SDK's OpenAI-compatible provider.
 */
import { createOpenAICompatible } from "@ai-sdk/openai-compatible"
import type { Arm } from "./arms.ts"
import { SimulatedClock } from "./clock.ts"
import { openServices } from "./services.ts"
import { tasks } from "./tasks.ts"

export interface Message {
  readonly role: string
  readonly content: unknown
  readonly tool_call_id?: string
  readonly tool_calls?: ReadonlyArray<{
    readonly id: string
    readonly function: { readonly name: string; readonly arguments: string }
  }>
}

/** The body of a request for a chat completion. */
export interface Body {
  readonly messages: ReadonlyArray<Message>
  readonly tools?: ReadonlyArray<{ readonly function: { readonly name: string } }>
  readonly tool_choice?: unknown
}

/** Responds with a streamed chat completion. */
export type Player = (body: Body) => Promise<Response>

export interface Played {
  readonly name: string
  /** The conditions that do not hold. A right run has none. */
  readonly missed: ReadonlyArray<string>
  readonly hasDuplicate: boolean
  readonly seconds: number
  readonly best: number
  readonly requests: number
  /** The length of the messages and tools of all requests, as JSON. */
  readonly characters: number
  /** The messages of the last request. */
  readonly messages: ReadonlyArray<Message>
  readonly answer: string
  readonly error?: string
}

const requestSeconds = 3
const maxRequests = 40
const maxSeconds = 3_600

export const play = async (name: string, arm: Arm, player: Player): Promise<Played> => {
  const task = tasks[name]!
  const clock = new SimulatedClock()
  const services = openServices(task, clock)
  const giveUp = new AbortController()
  const bodies: Array<Body> = []

  const ask = async (body: Body): Promise<Response> => {
    const response = await player(body)
    return new Response(await response.text(), response)
  }
  const fetch: typeof globalThis.fetch = async (_, request) => {
    if (bodies.length === maxRequests) giveUp.abort(new Error(`no answer after ${maxRequests} requests`))
    giveUp.signal.throwIfAborted()
    const body: Body = JSON.parse(request!.body as string)
    bodies.push(body)
    const response = await clock.standStill(ask(body))
    await clock.wait(requestSeconds, request!.signal)
    return response
  }
  // `fetch` above ignores this address
  const model = createOpenAICompatible({ name: "provider", baseURL: "http://provider.invalid/v1", fetch })("model")

  const cancel = clock.after(maxSeconds, () => giveUp.abort(new Error(`no answer after ${maxSeconds} seconds`)))
  const running = arm({ message: task.message, tools: services.tools, model, clock, signal: giveUp.signal })
  const end = await clock.run(running).then(
    (answer) => ({ answer }),
    (error: unknown) => ({ answer: "", error: String(giveUp.signal.reason ?? error) })
  )
  const { seconds } = clock
  cancel()
  await clock.run(Promise.race([services.finished(), clock.wait(maxSeconds)]))

  const hasDuplicate = task.twice?.(services) ?? (task.once ?? []).some((effect) => services.effects(effect).length > 1)
  const conditions = {
    answers: end.answer.trim() !== "",
    "writes nothing twice": !hasDuplicate,
    ...task.judge(services, end.answer)
  }
  return {
    name,
    missed: Object.entries(conditions).flatMap(([condition, holds]) => (holds ? [] : condition)),
    hasDuplicate,
    seconds,
    best: task.best,
    requests: bodies.length,
    characters: bodies.reduce((sum, { messages, tools }) => sum + JSON.stringify([messages, tools]).length, 0),
    messages: bodies.at(-1)?.messages ?? [],
    ...end
  }
}
