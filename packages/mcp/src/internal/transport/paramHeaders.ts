/**
 * Since 2026-07-28 a server may want some parameters as headers, too (`x-mcp-header` in the schema of the tool). The SDK adds them only to calls that it
 * sends itself.
 */

interface Schema {
  readonly properties?: { readonly [name: string]: Schema }
  readonly "x-mcp-header"?: unknown
}

export const paramHeaders = (schema: object, params: unknown): { readonly [name: string]: string } => {
  const { properties = {} } = schema as Schema
  return Object.assign(
    {},
    ...Object.entries(properties).map(([name, property]) => {
      const value = (params as Record<string, unknown> | null | undefined)?.[name]
      if (typeof value === "object" && value !== null) return paramHeaders(property, value)
      const header = property["x-mcp-header"]
      const isPlain = ["string", "number", "bigint", "boolean"].includes(typeof value)
      return typeof header === "string" && isPlain ? { [`Mcp-Param-${header}`]: encoded(String(value)) } : {}
    })
  ) as { readonly [name: string]: string }
}

/** Text that is no plain header value, or looks like an encoded one, is sent in base64. */
const encoded = (value: string): string =>
  /^[!-~](?:[ -~]*[!-~])?$/.test(value) && !value.startsWith("=?base64?")
    ? value
    : `=?base64?${Buffer.from(value).toString("base64")}?=`
