/**
 * Gets the roots of the gateway's one host. Before 2026-07-28 we may ask it at any time, and it reports changes. A newer host
 * answers only within a request, so we ask it before each call.
 */
/* eslint-disable @typescript-eslint/no-deprecated -- hosts and servers still use what the revision of 2026-07-28 deprecates */
import {
  CLIENT_CAPABILITIES_META_KEY,
  inputRequired,
  type InputRequiredResult,
  inputResponse,
  isJSONRPCRequest,
  type McpServer,
  type ServerContext
} from "@modelcontextprotocol/server"
import { isDeepStrictEqual } from "node:util"
import type { RootList, Roots } from "../server/roots.ts"

/** Calls wait for the answer of the host, so it gets only these milliseconds. */
const patience = 5_000

const key = "toolscope-roots"

const offersRoots = (capabilities: unknown): boolean => Object(capabilities).roots !== undefined

export class HostRoots {
  private readonly roots: Roots
  /** The last answer of a newer host. */
  private known: RootList = { roots: [] }
  private older: McpServer["server"] | undefined

  constructor(roots: Roots) {
    this.roots = roots
  }

  /** Sees each message before the SDK does, because the first one starts the servers. */
  watch(message: unknown): void {
    if (this.roots.askHost !== undefined || !isJSONRPCRequest(message)) return
    const { _meta, capabilities = _meta?.[CLIENT_CAPABILITIES_META_KEY] } = message.params ?? {}
    if (offersRoots(capabilities)) this.roots.askHost = this.ask
  }

  followOlder(server: McpServer["server"]): void {
    this.older = server
    server.setNotificationHandler("notifications/roots/list_changed", () => this.roots.announceChange())
  }

  /** Returns the question for a newer host, or else waits until the servers have the roots. */
  async beforeCall({ envelope, inputResponses }: ServerContext["mcpReq"]): Promise<InputRequiredResult | undefined> {
    const { roots } = this
    if (roots.askHost !== this.ask || roots.followers.size === 0) return undefined
    if (inputResponses === undefined && offersRoots(Object(envelope)[CLIENT_CAPABILITIES_META_KEY]))
      return inputRequired({ inputRequests: { [key]: inputRequired.listRoots() } })
    const answer = inputResponse(inputResponses, key)
    if (answer.kind === "roots" && !isDeepStrictEqual(answer.roots, this.known.roots)) {
      this.known = { roots: answer.roots }
      roots.announceChange()
    }
    await roots.awaitApplied()
    return undefined
  }

  private readonly ask = async (): Promise<RootList> =>
    this.older?.listRoots(undefined, { timeout: patience }) ?? this.known
}
