/**
 * The server behind the gateway, for the suite and for our own tests. It offers what the suite expects, over HTTP, in one revision of the protocol.
 */
import {
  createMcpHandler,
  type GetPromptResult,
  inputRequired,
  inputResponse,
  McpServer,
  ProtocolError,
  ProtocolErrorCode,
  ResourceNotFoundError,
  type ServerContext,
  WebStandardStreamableHTTPServerTransport
} from "@modelcontextprotocol/server"
import { randomUUID } from "node:crypto"
import type { Fetch } from "./loopback.ts"
import { embedded, form, image, text, tools } from "./tools.ts"

type Content = GetPromptResult["messages"][number]["content"]
type Prompt = (args: Record<string, string>) => ReadonlyArray<Content>

const askingPrompt = "test_input_required_result_prompt"
const prompts: Record<string, Prompt> = {
  test_simple_prompt: () => [text("Say hello.")],
  test_prompt_with_arguments: (args) => [text(`Repeat this: ${JSON.stringify(args)}`)],
  test_prompt_with_embedded_resource: ({ resourceUri = "" }) => [embedded(resourceUri), text("Summarize the note.")],
  test_prompt_with_image: () => [image, text("Describe the picture.")],
  [askingPrompt]: ({ context = "" }) => [text(context)]
}

const resources: Record<string, { mimeType: string } & ({ text: string } | { blob: string })> = {
  "test://static-text": { mimeType: "text/plain", text: "A note." },
  "test://static-binary": { mimeType: image.mimeType, blob: image.data },
  "test://watched-resource": { mimeType: "text/plain", text: "A note that may change." }
}

const described = (name: string) => ({ name, description: `The suite's ${name}` })
const unknown = (name: string) => new ProtocolError(ProtocolErrorCode.InvalidParams, `unknown name ${name}`)

/** Asks for a context, and passes the reply to `use` as JSON. */
const withContext = <A>({ inputResponses }: ServerContext["mcpReq"], use: (reply: string) => A) =>
  inputResponse(inputResponses, "user_context").kind === "missing"
    ? inputRequired({ inputRequests: { user_context: form({ context: { type: "string" } }) } })
    : use(JSON.stringify(inputResponses?.user_context))

/** Tools that lengthen a list, and tell subscribers. */
const triggers = { test_trigger_tool_change: "tools", test_trigger_prompt_change: "prompts" } as const
type List = (typeof triggers)[keyof typeof triggers]

const serverOf = (added: Record<List, Array<string>>, onChange: (list: List) => void) => {
  const capabilities = {
    tools: { listChanged: true },
    prompts: { listChanged: true },
    resources: { subscribe: true },
    completions: {},
    logging: {}
  }
  const { server } = new McpServer({ name: "upstream", version: "1" }, { capabilities })
  server.setRequestHandler("tools/list", () => ({
    tools: [...Object.keys({ ...tools, ...triggers }), ...added.tools].map((name) => ({
      ...described(name),
      inputSchema: { type: "object" as const }
    }))
  }))
  server.setRequestHandler("tools/call", ({ params: { name } }, { mcpReq }) => {
    if (name in tools) return tools[name]!(mcpReq)
    if (!(name in triggers)) throw unknown(name)
    const list = triggers[name as keyof typeof triggers]
    added[list].push(`added_${added[list].length}`)
    onChange(list)
    return { content: [text("Changed.")] }
  })
  server.setRequestHandler("prompts/list", () => ({
    prompts: [...Object.keys(prompts), ...added.prompts].map(described)
  }))
  server.setRequestHandler("prompts/get", ({ params: { arguments: args = {}, name } }, { mcpReq }) => {
    if (!(name in prompts)) throw unknown(name)
    const get = (values: Record<string, string>) => ({
      messages: prompts[name]!(values).map((content) => ({ role: "user" as const, content }))
    })
    return name === askingPrompt ? withContext(mcpReq, (context) => get({ context })) : get(args)
  })
  server.setRequestHandler("resources/list", () => ({
    resources: Object.keys(resources).map((uri) => ({ uri, ...described(uri) }))
  }))
  server.setRequestHandler("resources/templates/list", () => ({
    resourceTemplates: [{ uriTemplate: "test://template/{id}/data", ...described("template") }]
  }))
  server.setRequestHandler("resources/read", ({ params: { uri } }, { mcpReq }) => {
    if (uri === "test://asking") return withContext(mcpReq, (text) => ({ contents: [{ uri, text }] }))
    const [, id] = /^test:\/\/template\/(\w+)\/data$/.exec(uri) ?? []
    const content = id === undefined ? resources[uri] : { mimeType: "application/json", text: JSON.stringify({ id }) }
    if (content === undefined) throw new ResourceNotFoundError(uri)
    return { contents: [{ uri, ...content }] }
  })
  server.setRequestHandler("completion/complete", () => ({ completion: { values: ["paris", "park"] } }))
  return server
}

/** Speaks 2026-07-28. */
export const newer = (): Fetch => {
  const added = { tools: [], prompts: [] }
  const onChange = (list: List) => {
    handler.notify[`${list}Changed`]()
  }
  const handler = createMcpHandler(() => serverOf(added, onChange), { legacy: "reject" })
  return (request) => handler.fetch(request)
}

/** Speaks 2025-11-25 and older revisions, with a session for each client. */
export const older = (): Fetch => {
  const sessions = new Map<string, WebStandardStreamableHTTPServerTransport>()
  return async (request) => {
    const id = request.headers.get("mcp-session-id")
    if (id !== null) return sessions.get(id)?.handleRequest(request) ?? new Response("no session", { status: 404 })
    const transport: WebStandardStreamableHTTPServerTransport = new WebStandardStreamableHTTPServerTransport({
      sessionIdGenerator: randomUUID,
      onsessioninitialized: (session) => void sessions.set(session, transport),
      onsessionclosed: (session) => void sessions.delete(session)
    })
    const server = serverOf({ tools: [], prompts: [] }, () => {})
    server.setRequestHandler("resources/subscribe", () => ({}))
    server.setRequestHandler("resources/unsubscribe", () => ({}))
    await server.connect(transport)
    return transport.handleRequest(request)
  }
}
