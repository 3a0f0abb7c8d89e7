/**
 * The servers of a configuration. All start at once, each is ready or has failed on its own, and each change is told.
 *
 * A server that fails to start is tried again after growing pauses, if the owner wants that: it may be down for a moment, or still be downloading.
 */
import type { Notification } from "@modelcontextprotocol/client"
import type { ServerReason } from "../../McpError.ts"
import { Catalog } from "../catalog/catalog.ts"
import type { Resolved } from "../config/variables.ts"
import { pause } from "../transport/busy.ts"
import { getsRoots, Roots } from "./roots.ts"
import { type ShowLogin, Supervisor } from "./supervisor.ts"

const firstPause = 1_000
const longestPause = 60_000

/** Trying again does not help here, because the configuration or the server has to change. */
const final = new Set<ServerReason["_tag"]>(["UnknownTools", "UnsupportedVersion"])

interface Member {
  readonly supervisor: Supervisor
  readonly catalog: Catalog
  state:
    | { readonly _tag: "starting" }
    | { readonly _tag: "ready" }
    | { readonly _tag: "failed"; readonly reason: ServerReason }
}

export class Fleet {
  /** Called after each change of the tools, when a server has failed to start, and when all have been tried. */
  onChange: () => void = () => {}
  /** Called with what a server tells beside changes of its tools. */
  onNotice: (supervisor: Supervisor, notice: Notification) => void = () => {}
  readonly roots: Roots = new Roots()
  private readonly members: ReadonlyArray<Member>
  private readonly retries: boolean
  private started: Promise<void> | undefined
  private readonly closing = new AbortController()

  constructor(servers: ReadonlyArray<Resolved>, startMillis: number, retries: boolean, login?: ShowLogin) {
    this.retries = retries
    this.members = servers.map((resolved) => {
      const supervisor = new Supervisor(resolved, startMillis, login)
      if (getsRoots(resolved.server)) supervisor.roots = this.roots
      const catalog = new Catalog(supervisor)
      supervisor.onList = (list) => {
        if (catalog.take(list)) this.onChange()
      }
      supervisor.onNotice = (notice) => {
        this.onNotice(supervisor, notice)
      }
      return { supervisor, catalog, state: { _tag: "starting" } }
    })
  }

  /** Starts the servers, the first time. Resolves when each is ready or has failed once. */
  start(): Promise<void> {
    this.started ??= Promise.all(this.members.map((member) => this.startFirst(member))).then(() => {
      this.onChange()
    })
    return this.started
  }

  get ready(): ReadonlyArray<Pick<Member, "supervisor" | "catalog">> {
    return this.members.filter(({ state }) => state._tag === "ready")
  }

  get starting(): ReadonlyArray<string> {
    return this.members.flatMap(({ state, supervisor }) => (state._tag === "starting" ? [supervisor.name] : []))
  }

  get failures() {
    return this.members.flatMap(({ state, supervisor }) =>
      state._tag === "failed" ? [{ server: supervisor.name, reason: state.reason }] : []
    )
  }

  async close(millis?: number): Promise<void> {
    this.closing.abort()
    await Promise.all(this.members.map(({ supervisor }) => supervisor.close(millis)))
  }

  private async startFirst(member: Member): Promise<void> {
    await this.try(member)
    if (this.retries) void this.tryAgain(member)
  }

  private async tryAgain(member: Member): Promise<void> {
    for (let millis = firstPause; member.state._tag === "failed"; millis = Math.min(2 * millis, longestPause)) {
      if (final.has(member.state.reason._tag)) return
      await pause(Math.max(millis, member.supervisor.busy.wait), this.closing.signal)
      if (this.closing.signal.aborted) return
      await this.try(member)
    }
  }

  private async try(member: Member): Promise<void> {
    const { catalog, supervisor } = member
    let reason: ServerReason | undefined
    try {
      reason = catalog.open(await supervisor.start())
    } catch (error) {
      reason = error as ServerReason
    }
    // a server that we have ended ourselves has not failed
    if (this.closing.signal.aborted) return supervisor.drop()
    member.state = reason === undefined ? { _tag: "ready" } : { _tag: "failed", reason }
    // do not keep a server that nobody can use
    if (reason !== undefined) await supervisor.drop()
    else supervisor.running.announce()
    this.onChange()
  }
}
