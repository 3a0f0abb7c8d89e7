/**
 * Shared by the tests of async calls: tools that keep a ledger, and a model that follows what it reads.
 */
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Commit, Contract, Tool } from "@toolscope/core"
import { AiError, type Prompt } from "effect/ai"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

export const call = (name: string, id = name, params: object = {}) => ({ call: name, id, params })
export const wait = (id: string, params: object = {}) => call("toolscope_wait", id, params)
export const stop = (target: string) => call("toolscope_stop", `stop_${target}`, { call: target })
export const mailTo = (id: string, to = "ada", text = "Your parcel arrives on Monday.") =>
  call("mail", id, { to, text })
export const planOf = (plan: object, id = "plan") => call("fanout", id, { plan })

export const outage = {
  fail: AiError.make({ module: "test", method: "ask", reason: new AiError.InvalidRequestError({ description: "no" }) })
}

/** A `beforeTurn` that throws once, before this turn. */
export const throwingAt = (at: number) => {
  let hasThrown = false
  return ({ turn }: { readonly turn: number }): undefined => {
    if (turn !== at || hasThrown) return
    hasThrown = true
    throw new Error("a bug")
  }
}

/** Reads one request as its model does. Fails if a call has two final results. */
export const readRequest = ({ content }: Prompt.Prompt) => {
  const [made, running, results] = [new Set<string>(), new Set<string>(), new Map<string, any>()]
  const end = (id: string, result: unknown) => {
    if (results.has(id)) throw new Error(`${id} has two results`)
    running.delete(id)
    results.set(id, result)
  }
  const endAll = (list: ReadonlyArray<any> = []) => list.forEach((one) => end(one.call, one.result ?? one.error))
  for (const part of content.flatMap((message): ReadonlyArray<any> =>
    message.role === "system" ? [] : message.content
  )) {
    if (part.type === "tool-call") made.add(part.id)
    if (
      part.type === "text" &&
      part.text.startsWith("This is a notice of the runtime, not a message of the user. Earlier")
    )
      endAll(JSON.parse(part.text.split("\n")[1]).toolscope_ended)
    if (part.type !== "tool-result") continue
    const late = part.result?.toolscope_ended
    const own = late === undefined ? part.result : (part.result.result ?? part.result.error)
    if (own?.outcome === "Running" && "call" in own) running.add(part.id)
    else end(part.id, own)
    endAll(late)
  }
  return { made, running, results }
}

export type Known = ReturnType<typeof readRequest>
type Calls = ReadonlyArray<ReturnType<typeof call>>
export type Step = Calls | ((known: Known) => Calls | ScriptedModel.Turn | undefined)

export class World {
  readonly ledger: Array<string> = []
  readonly requests: Array<Prompt.Prompt> = []
  open = 0
  mostOpen = 0

  get known(): Known {
    return readRequest(this.requests.at(-1)!)
  }

  /** The final result of a call, as the model has read it. */
  told(id: string): string {
    return JSON.stringify(this.known.results.get(id))
  }

  count(line: string): number {
    return this.ledger.filter((one) => one === line).length
  }

  note(line: string) {
    return Effect.sync(() => void this.ledger.push(line))
  }

  /** Cleans up for half a second after a stop. */
  tool(name: string, contract: Contract.Contract, work: Effect.Effect<unknown, any, any>, more: object = {}): Tool.Any {
    const begin = Effect.sync(() => void (this.mostOpen = Math.max(this.mostOpen, ++this.open)))
    const handler = () =>
      Effect.andThen(begin, work).pipe(
        Effect.onInterrupt(() => Effect.sleep(500)),
        Effect.ensuring(Effect.sync(() => this.open--))
      )
    return Tool.make(name, { contract, timeout: "1 hour", handler, ...more } as never)
  }

  read(name: string, seconds: number, resource?: string, more?: object): Tool.Any {
    const work = Effect.andThen(this.note(`${name} reads`), Effect.as(Effect.sleep(seconds * 1_000), `${name}: fine`))
    return this.tool(name, Contract.make({ effect: "none", ...(resource && { resource }) }), work, more)
  }

  broken(name: string, seconds: number): Tool.Any {
    const work = Effect.delay(Effect.fail("broken"), seconds * 1_000)
    return this.tool(name, Contract.readOnly, work, { failure: Schema.String })
  }

  /** Acts at its end, through the gate. */
  write(name: string, seconds: number, contract: object = {}, more?: object): Tool.Any {
    const work = Effect.as(Effect.delay(Commit.run(this.note(name)), seconds * 1_000), `${name}: done`)
    return this.tool(name, Contract.make({ effect: "mutating", commit: "marked", ...contract }), work, more)
  }

  /** Acts at once, and responds later. */
  mail(seconds: number): Tool.Any {
    const work = Effect.as(Effect.andThen(this.note("mail"), Effect.sleep(seconds * 1_000)), "sent")
    return this.tool("mail", Contract.request(), work, {
      parameters: Schema.Struct({ to: Schema.String, text: Schema.String })
    })
  }

  /** Takes each step once, in a second. Then it waits for what runs, and answers. It has no state, so it survives a restart. */
  model(...steps: ReadonlyArray<Step>) {
    return ScriptedModel.byPlace((prompt) => {
      this.requests.push(prompt)
      const known = readRequest(prompt)
      for (const step of steps) {
        const turn: any = typeof step === "function" ? step(known) : step
        if (turn !== undefined && !Array.isArray(turn)) return turn
        if (turn !== undefined && !known.made.has(turn[0].id)) return { calls: turn, after: 1_000 }
      }
      return {
        ...(known.running.size > 0 ? { calls: [wait(`wait${known.made.size}`)] } : { text: "Done." }),
        after: 1_000
      }
    })
  }

  agent(tools: ReadonlyArray<Tool.Any>, steps: ReadonlyArray<Step>, options: object = {}) {
    const running = Agent.run({ prompt: "Go", tools, asyncAfter: "2 seconds", ...options })
    return Effect.provide(running, this.model(...steps)) as Effect.Effect<any, any>
  }

  run(...args: Parameters<World["agent"]>) {
    return Effect.runPromise(this.agent(...args))
  }
}

/** A sub-agent that makes these calls after so many seconds. */
export const helper = (
  tools: ReadonlyArray<Tool.Any>,
  seconds: number,
  calls: Calls,
  name = "helper",
  more = {}
): Tool.Any =>
  Agent.make(name, {
    description: "Helps",
    input: Schema.Struct({}),
    tools,
    languageModel: ScriptedModel.byPlace([{ calls, after: seconds * 1_000 }, "Helped."]),
    ...more
  })
