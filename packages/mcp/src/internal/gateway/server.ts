/**
 * The SDK's server for one host, which answers with our tools and with what the MCP servers offer beside tools.
 */
/* eslint-disable @typescript-eslint/no-deprecated -- hosts still use what the revision of 2026-07-28 deprecates */
import {
  type CallToolResult,
  type Implementation,
  isSpecType,
  type LoggingMessageNotificationParams,
  McpServer,
  ProtocolError,
  ProtocolErrorCode,
  type ServerContext,
  type Tool as Listed
} from "@modelcontextprotocol/server"
import * as Effect from "effect/Effect"
import type { Servers } from "../../McpTools.ts"
import { type Passed, passedMethods } from "../server/forwarding.ts"
import { exactOf, rounded, writable } from "../transport/wire.ts"
import type { HostRoots } from "./hostRoots.ts"
import { checkSize, readRest, type Rest, restTool } from "./largeResults.ts"
import type { Request } from "./link.ts"
import { fanout, hasStructure, instructions, instructionsOfCode } from "./listing.ts"
import type { Offer } from "./offer.ts"
import type { Repeats } from "./repeats.ts"
import { metaOf, type Requests } from "./requests.ts"

/** All hosts of a gateway share this. */
export interface Shared {
  readonly info: Implementation
  readonly offer: Offer
  readonly requests: Requests
  /** Since 2026-07-28 the protocol has no connections, so all hosts of that era share one memory. */
  readonly repeatsOf: (era: "legacy" | "modern") => Repeats
  readonly rest: Rest
  readonly servers: Servers | undefined
  /** Absent if several hosts share the servers. */
  readonly roots?: HostRoots | undefined
  /** Receive the log messages of the servers. */
  readonly logs: Set<Log>
}

type Log = (said: LoggingMessageNotificationParams) => Promise<void>

const besideTools = {
  resources: { subscribe: true, listChanged: true },
  prompts: { listChanged: true },
  completions: {},
  logging: {}
}

/** If several hosts share the gateway, pass `subscribed` to track the URIs that this host subscribes to. */
export const serverOf = (
  { info, logs, offer, repeatsOf, requests, rest, roots, servers }: Shared,
  era: "legacy" | "modern",
  subscribed?: Set<string>
): McpServer["server"] => {
  const capabilities = { tools: { listChanged: true }, ...(servers === undefined ? {} : besideTools) }
  // the low-level server, because it accepts JSON Schemas
  const { server } = new McpServer(info, {
    capabilities,
    instructions: offer.hasFanout ? instructions : instructionsOfCode
  })
  if (era === "legacy") {
    roots?.followOlder(server)
    Effect.runFork(offer.ready)
    const log: Log = (said) => server.sendLoggingMessage(said, server.transport?.sessionId)
    logs.add(log)
    server.onclose = () => logs.delete(log)
  }
  const repeats = repeatsOf(era)
  const requestOf = ({ http, mcpReq }: ServerContext): Request => ({
    ...mcpReq,
    elicitation: server.getClientCapabilities()?.elicitation,
    revision: server.getNegotiatedProtocolVersion(),
    broken: era === "legacy" ? brokenOf(http?.req) : undefined
  })
  server.setRequestHandler("tools/list", async () =>
    checkSize(
      writable({ tools: [...(await offer.list()).map(withExactSchemas), ...(rest.isNeeded ? [restTool] : [])] })
    )
  )
  server.setRequestHandler("tools/call", async ({ params }, context) => {
    const { arguments: args = {}, name } = params
    if (name === readRest && rest.isNeeded) return rest.read(rounded(args))
    const tools = await offer.toolsFor(name, args)
    const tool = tools.find((one) => one.name === name)
    if (tool === undefined && !(name === fanout && offer.hasFanout)) throw unknown(name, offer.starting(name))
    const question = roots && (await roots.beforeCall(context.mcpReq))
    if (question !== undefined) return question
    const request = requestOf(context)
    // since 2026-07-28 log messages belong to a request
    const log: Log = ({ data, level, logger }) => context.mcpReq.log(level, data, logger)
    if (era === "modern") logs.add(log)
    const result = await (
      tool === undefined ? requests.plan(args, tools, request, repeats) : requests.call(tool, args, request, repeats)
    ).finally(() => logs.delete(log))
    return "content" in result
      ? rest.fit(writable(result as CallToolResult), tool !== undefined && hasStructure(tool))
      : result
  })
  if (servers === undefined) return server
  for (const method of passedMethods) {
    server.setRequestHandler(method, async ({ params }, context) => {
      await offer.list()
      const request = { method, params: { ...params, _meta: metaOf(context.mcpReq) } } as Passed
      if (request.method === "resources/subscribe") subscribed?.add(request.params.uri)
      // other hosts may still need the subscription
      if (request.method === "resources/unsubscribe" && subscribed !== undefined) {
        subscribed.delete(request.params.uri)
        return {}
      }
      const answer = await requests
        .pass(requestOf(context), (signal, elicit) => servers.pass(request, signal, elicit))
        .catch((error: unknown) => {
          throw error instanceof ProtocolError ? Object.assign(error, { data: writable(error.data) }) : error
        })
      return checkSize(writable(answer)) as never
    })
  }
  return server
}

/** Since 2025-11-25 each stream begins with an event from which the host can resume it. */
const brokenOf = (request: globalThis.Request | undefined): AbortSignal | undefined =>
  (request?.headers.get("mcp-protocol-version") ?? "") < "2025-11-25" ? request?.signal : undefined

const withExactSchemas = ({ inputSchema, outputSchema, ...tool }: Listed): Listed => ({
  ...tool,
  inputSchema: exactOf(inputSchema),
  ...(outputSchema === undefined ? {} : { outputSchema: exactOf(outputSchema) })
})

const unknown = (name: string, starting: string | undefined): ProtocolError => {
  const why =
    starting === undefined ? "" : `: server ${JSON.stringify(starting)} is still starting. Try again in a moment`
  return new ProtocolError(ProtocolErrorCode.InvalidParams, `unknown tool ${JSON.stringify(name)}${why}`)
}

/** Since 2026-07-28 a host subscribes to resources in a request that the SDK answers itself. */
export const subscribe = ({ offer, servers }: Shared, message: unknown): void => {
  if (servers === undefined || !isSpecType.SubscriptionsListenRequest(message)) return
  const { resourceSubscriptions = [] } = message.params.notifications
  const pass = (uri: string) =>
    servers.pass({ method: "resources/subscribe", params: { uri } }, new AbortController().signal)
  void offer.list().then(() => Promise.allSettled(resourceSubscriptions.map(pass)))
}
