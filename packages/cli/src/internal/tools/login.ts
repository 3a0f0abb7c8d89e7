/**
 * Lets a person log in at an MCP server: prints the address, and opens it in a browser if there is one.
 */
import { spawn } from "node:child_process"
import type { Output } from "../terminal/output.ts"
import { oneLine } from "../terminal/text.ts"

export const showLogin =
  (output: Output) =>
  (server: string, url: string, opens: boolean): void => {
    output.error(`toolscope: log in to MCP server ${JSON.stringify(server)}: ${oneLine(url)}`)
    const opener = openers[process.platform] ?? (hasDisplay() ? "xdg-open" : undefined)
    // the server chooses the address, which must not open a file or another program
    if (!opens || opener === undefined || !/^https?:\/\//.test(url)) return
    const args = process.platform === "win32" ? ["url.dll,FileProtocolHandler", url] : [url]
    spawn(opener, args, { stdio: "ignore", detached: true })
      .on("error", () => {})
      .unref()
  }

/** For a command that nobody watches: it uses the stored login, and fails instead of waiting for a new one. */
export const refuseLogin =
  (output: Output) =>
  (server: string, url: string, opens: boolean): void => {
    if (opens) throw new Error("that needs a terminal: run `toolscope tools --mcp CONFIG` on one")
    // a bridge waits by itself
    showLogin(output)(server, url, opens)
  }

const openers: { readonly [platform: string]: string | undefined } = { darwin: "open", win32: "rundll32" }

const hasDisplay = (): boolean => (process.env["DISPLAY"] ?? process.env["WAYLAND_DISPLAY"] ?? "") !== ""
