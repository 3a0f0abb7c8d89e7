import { McpServer } from "@modelcontextprotocol/server"
import { StdioServerTransport } from "@modelcontextprotocol/server/stdio"

const server = new McpServer({ name: "shop", version: "1.0.0" })
server.registerTool("stock", {}, () => ({ content: [{ type: "text", text: "3 left" }] }))
server.registerTool("order", {}, () => ({ content: [{ type: "text", text: "sold out" }], isError: true }))
server.registerTool("hangs", {}, () => new Promise(() => {}))
await server.connect(new StdioServerTransport())
