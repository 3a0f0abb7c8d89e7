/**
 * Unique names for tools: `SERVER__TOOL`. The server's part contains no `__` and does not end with `_`, so it ends at the first `__`. We replace a tool
 * name with special characters, and add a digest of the original.
 */
import { createHash } from "node:crypto"

const maxName = 128
const maxServer = 48
const digestLength = 8

/** Returns the fault in the name of a server; `undefined` if the name is valid. */
export const nameFault = (server: string): string | undefined => {
  if (server === "" || server === "__proto__") return "invalid server name"
  if (server.includes("__") || server.endsWith("_")) {
    return `a server name must not contain "__" or end with "_", because tools are named SERVER__TOOL`
  }
  return serverPart(server) === "" ? "a server name needs at least one letter or digit" : undefined
}

/** The server's part in the names of its tools, which must be unique in a configuration. A long name is cut and gets a digest. */
export const serverPart = (server: string): string => {
  const part = server
    .normalize("NFKC")
    .replace(/[^A-Za-z0-9.-]+/g, "_")
    .replace(/^_+|_+$/g, "")
  if (part.length <= maxServer) return part
  return `${part.slice(0, maxServer - digestLength - 1).replace(/_+$/, "")}-${digestOf(server)}`
}

/** The name of a server's tool. */
export const toolName = (server: string, tool: string): string => {
  const before = `${serverPart(server)}__`
  return before + safe(tool, /[^A-Za-z0-9_./-]/g, maxName - before.length)
}

/** A name that every host accepts: at most 64 letters, digits, `_` and `-`. Different names stay different. */
export const hostName = (name: string): string => safe(name, notHosted, 64)

/** Could this be the name that a host knows for a tool of this server? */
export const isToolOf = (server: string, name: string): boolean =>
  name.startsWith(`${serverPart(server).replace(notHosted, "_")}__`)

const notHosted = /[^A-Za-z0-9_-]/g

const safe = (name: string, forbidden: RegExp, max: number): string => {
  const plain = name.replace(forbidden, "_")
  if (plain === name && name.length <= max && name !== "") return name
  return `${plain.slice(0, max - digestLength - 1)}_${digestOf(name)}`
}

const digestOf = (name: string): string =>
  // UTF-8 would encode all lone surrogates alike
  createHash("sha256").update(Buffer.from(name, "utf16le")).digest("hex").slice(0, digestLength)
