/**
 * The transport over standard input and output, at its earlier place.
 *
 * @deprecated Use `Gateway.StdioServerTransport`.
 * @since 0.1.0
 */
export { StdioServerTransport } from "./internal/gateway/stdio.ts"
