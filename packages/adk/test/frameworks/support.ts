import { BaseLlm, FunctionTool, InMemoryRunner, LlmAgent, setLogger } from "@google/adk"
import { setTimeout as sleep } from "node:timers/promises"

setLogger(null)

/** Calls these tools once, and then says that it is done. */
export const modelOf = (calls: ReadonlyArray<{ name: string; args?: object }>) => {
  let round = 0
  return new (class extends BaseLlm {
    async *generateContentAsync(): AsyncGenerator<any, void> {
      const parts =
        round++ === 0 ? calls.map(({ args = {}, name }) => ({ functionCall: { name, args } })) : [{ text: "done" }]
      yield { content: { role: "model", parts } }
    }
    connect(): never {
      throw new Error("not live")
    }
  })({ model: "scripted" })
}

export const make = (name: string, execute: (context: any) => unknown, more: object = {}) =>
  new FunctionTool({ name, description: name, execute: (_, context) => execute(context), ...more })
export const slow = (name: string, onStart = () => {}) =>
  make(name, ({ abortSignal: signal }) => (onStart(), sleep(60_000, name, { signal })))
export const logging = (log: Array<string>, name: string, millis = 20) =>
  make(name, async () => (log.push(`${name} starts`), await sleep(millis), log.push(`${name} ends`), name))
export const agentOf = (tools: Array<any>, more: object = {}) =>
  new LlmAgent({ name: "agent", model: modelOf(tools.map(({ name }) => ({ name }))), tools, ...more })

export const sessionOf = async (agent: any, plugins: Array<any>) => {
  const runner = new InMemoryRunner({ agent, appName: "app", plugins })
  const { id: sessionId } = await runner.sessionService.createSession({ appName: "app", userId: "user" })
  const stored = async () => (await runner.sessionService.getSession({ appName: "app", userId: "user", sessionId }))!
  const parts = async () => (await stored()).events.flatMap(({ content }) => content?.parts ?? [])
  const events = (given: Array<object> = [{ text: "go" }], abortSignal?: AbortSignal) =>
    runner.runAsync({
      userId: "user",
      sessionId,
      newMessage: { role: "user", parts: given },
      ...(abortSignal && { abortSignal })
    })
  return {
    stored,
    events,
    send: async (...given: Parameters<typeof events>) => {
      for await (const _ of events(...given));
    },
    /** The last response to each tool. */
    responses: async (): Promise<Record<string, any>> =>
      Object.fromEntries(
        (await parts()).flatMap(({ functionResponse: one }) => (one ? [[one.name, one.response]] : []))
      ),
    questions: async () =>
      (await parts()).flatMap(({ functionCall }) =>
        functionCall?.name === "adk_request_confirmation" ? [functionCall] : []
      )
  }
}

export const play = async (agent: any, plugins: Array<any>) => {
  const session = await sessionOf(agent, plugins)
  await session.send()
  return session.responses()
}
export const rejection = (promise: Promise<unknown>): Promise<Error> =>
  promise.then(
    () => Promise.reject(new Error("it did not reject")),
    (error) => error
  )
