/**
 * Three ways to bring the calls of a script to MCP servers, all with default settings.
 */
import { Client } from "@modelcontextprotocol/client"
import { StdioClientTransport } from "@modelcontextprotocol/client/stdio"
import { Agent, ScriptedModel } from "@toolscope/agent"
import { Session } from "@toolscope/core"
import { Config, McpTools } from "@toolscope/mcp"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { fileURLToPath } from "node:url"

export interface Call {
  /** `SERVER__TOOL` */
  readonly call: string
  readonly params: Record<string, unknown>
}

/** The model's turns after one message. The user may press Stop, after `stopAfter` milliseconds. */
export interface Message {
  readonly turns: ReadonlyArray<ReadonlyArray<Call>>
  readonly stopAfter?: number
}

export interface Entry {
  readonly command: string
  readonly args: Array<string>
  readonly cwd: string
  readonly env?: Record<string, string>
  readonly timeout?: number
}

/** Returns the results that the model has read. */
type Way = (
  servers: Record<string, Entry>,
  messages: ReadonlyArray<Message>,
  folder: string
) => Promise<ReadonlyArray<unknown>>

const connect = async (entry: Entry): Promise<Client> => {
  const client = new Client({ name: "host", version: "1" })
  await client.connect(new StdioClientTransport({ ...entry, stderr: "ignore" }))
  return client
}

/** A host that sends one call after the other, and cannot ask its user. It waits the SDK's 60 seconds for each. */
const playAsHost = async (
  messages: ReadonlyArray<Message>,
  route: (call: string) => readonly [Client, name: string]
): Promise<ReadonlyArray<unknown>> => {
  const results: Array<unknown> = []
  for (const { stopAfter, turns } of messages) {
    const options = stopAfter === undefined ? {} : { signal: AbortSignal.timeout(stopAfter) }
    for (const { call, params } of turns.flat()) {
      const [client, name] = route(call)
      results.push(await client.callTool({ name, arguments: params }, options).then(({ content }) => content, String))
    }
  }
  return results
}

const direct: Way = async (servers, messages) => {
  await using open = new AsyncDisposableStack()
  const clients = new Map<string, Client>()
  for (const [name, entry] of Object.entries(servers))
    clients.set(
      name,
      open.adopt(await connect(entry), (client) => client.close())
    )
  return await playAsHost(messages, (call) => {
    const [server, name] = call.split("__")
    return [clients.get(server!)!, name!]
  })
}

const gateway: Way = async (mcpServers, messages, folder) => {
  const config = join(folder, "mcp.json")
  writeFileSync(config, JSON.stringify({ mcpServers }))
  const bin = fileURLToPath(new URL("../../cli/src/bin.ts", import.meta.url))
  const args = ["--conditions=@toolscope/source", bin, "mcp", "--mcp", config]
  await using open = new AsyncDisposableStack()
  const host = open.adopt(await connect({ command: process.execPath, args, cwd: folder }), (client) => client.close())
  while (JSON.stringify(await host.listTools()).includes("is still starting")) await sleep(200)
  return await playAsHost(messages, (call) => [host, call])
}

const agent: Way = (mcpServers, messages) =>
  Effect.gen(function* () {
    const tools = yield* McpTools.connect(yield* Config.decode({ mcpServers }))
    const session = yield* Session.make({})
    const results: Array<unknown> = []
    for (const { stopAfter, turns } of messages) {
      if (stopAfter !== undefined) yield* Effect.forkScoped(Effect.delay(session.cancel("Stop"), stopAfter))
      const model = ScriptedModel.layer([...turns, "Done."])
      const { history } = yield* Effect.provide(Agent.run({ prompt: "Go on", tools, session }), model)
      for (const message of history.content)
        if (message.role === "tool") results.push(...message.content.map((part) => "result" in part && part.result))
    }
    return results
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([])), Effect.runPromise)

export const ways: Record<string, Way> = { direct, gateway, agent }
