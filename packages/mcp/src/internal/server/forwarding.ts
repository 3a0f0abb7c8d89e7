/**
 * Resources, prompts, completions and log messages of all servers, for the host of a gateway. The SDK's client asks the servers.
 *
 * The host knows each item by a name that leads to its server. A prompt has its server in front, as tools do. A resource keeps its URI, because tools and
 * prompts mention it. Only if an earlier server lists the same URI, it becomes `toolscope://SERVER/URI`.
 */
import { type Notification, ProtocolError, ProtocolErrorCode, type RequestTypeMap } from "@modelcontextprotocol/client"
import { type Item, type LeftOut, type List, type Listed, lists } from "../catalog/lists.ts"
import { hostName, serverPart, toolName } from "../catalog/names.ts"
import { cleaned } from "../text.ts"
import { unlessAborted } from "../transport/busy.ts"
import { type Elicit, fetchItem } from "./fetchItem.ts"
import type { Fleet } from "./fleet.ts"
import type { Live } from "./serverClient.ts"
import type { Supervisor } from "./supervisor.ts"

/** The requests of a host that concern more than tools. */
export const passedMethods = [
  "resources/list",
  "resources/templates/list",
  "resources/read",
  "resources/subscribe",
  "resources/unsubscribe",
  "prompts/list",
  "prompts/get",
  "completion/complete"
] as const
type Method = (typeof passedMethods)[number]
export type Passed = { readonly [M in Method]: { readonly method: M } & Pick<RequestTypeMap[M], "params"> }[Method]

/** Milliseconds for which a list waits for each server. */
const patience = 10_000
const maxInstructions = 4_000

type Kind = Exclude<List, "tools">

/** An item of a server, under its name there. */
interface Owned {
  readonly supervisor: Supervisor
  readonly own: string
}

export class Passing {
  /** Receives what the servers tell, with the names that the host knows. */
  onNotice: (notice: Notification) => void = () => {}
  private readonly fleet: Fleet
  private readonly listed: { readonly [K in Kind]: Map<string, Owned> } = {
    resources: new Map(),
    resourceTemplates: new Map(),
    prompts: new Map()
  }
  private readonly odd = new Map<Kind, ReadonlyArray<LeftOut & { readonly server: string }>>()
  /** The resources whose changes the host wants to hear of. */
  private readonly watched = new Map<string, Owned>()
  /** The notices about lists that the host has read since the last such notice. */
  private readonly due = new Set<string>()

  constructor(fleet: Fleet) {
    this.fleet = fleet
    fleet.onNotice = (supervisor, notice) => {
      this.take(supervisor, notice)
    }
  }

  /** The items that cannot be offered, of the lists that the host has read. */
  get leftOut() {
    return [...this.odd.values()].flat()
  }

  /** The words of each server about all its tools, by server. */
  instructions(): { readonly [server: string]: string } {
    return Object.fromEntries(
      this.fleet.ready.flatMap(({ supervisor: { name, resolved, running } }) => {
        const said = cleaned(resolved.secrets.redactAnswer(running.client.getInstructions() ?? ""), maxInstructions)
        return said.trim() === "" ? [] : [[name, said]]
      })
    )
  }

  async answer({ method, params }: Passed, signal: AbortSignal, elicit?: Elicit): Promise<object> {
    const options = { signal }
    switch (method) {
      case "resources/list":
        return this.list("resources", signal)
      case "resources/templates/list":
        return this.list("resourceTemplates", signal)
      case "prompts/list":
        return this.list("prompts", signal)
      case "resources/read":
        return this.ask("resources", params.uri, signal, (uri, live, { resolved }) =>
          fetchItem(live, resolved, { method, params: { ...params, uri } }, signal, elicit)
        )
      case "resources/subscribe":
        return this.ask("resources", params.uri, signal, async (own, _, supervisor) => {
          await supervisor.watch(own)
          this.watched.set(params.uri, { supervisor, own })
          return {}
        })
      case "resources/unsubscribe":
        this.watched.delete(params.uri)
        return {}
      case "prompts/get":
        return this.ask("prompts", params.name, signal, (name, live, { resolved }) =>
          fetchItem(live, resolved, { method, params: { ...params, name } }, signal, elicit)
        )
      case "completion/complete": {
        const { ref } = params
        return ref.type === "ref/prompt"
          ? this.ask("prompts", ref.name, signal, (name, { client }) =>
              client.complete({ ...params, ref: { ...ref, name } }, options)
            )
          : this.ask("resourceTemplates", ref.uri, signal, (uri, { client }) =>
              client.complete({ ...params, ref: { ...ref, uri } }, options)
            )
      }
    }
  }

  /** The items of all servers. A server that fails hides nothing of the others. */
  private async list(kind: Kind, signal: AbortSignal): Promise<{ readonly [K in Kind]?: ReadonlyArray<Item> }> {
    this.due.add(changeOf(kind))
    const { id } = lists[kind]
    const inTime = AbortSignal.any([signal, AbortSignal.timeout(patience)])
    const listOf = async ({ supervisor }: Fleet["ready"][number]) => {
      const none: Listed<Item> = { items: [], leftOut: [] }
      const list = await Promise.resolve(supervisor.ready())
        .then((live) => live.list(kind, inTime))
        .catch(() => none)
      return { ...list, supervisor }
    }
    const all = await Promise.all(this.fleet.ready.map(listOf))
    const odd = all.flatMap(({ leftOut, supervisor: { name: server, resolved } }) =>
      leftOut.map((one) => ({ server, ...resolved.secrets.redactJson(one) }))
    )
    this.odd.set(kind, odd)
    if (odd.length > 0) this.fleet.onChange()
    const listed = this.listed[kind]
    listed.clear()
    const items = all.flatMap(({ items, supervisor }) =>
      items.map((item) => {
        const shown = supervisor.resolved.secrets.redactJson(item)
        const plain = String(shown[id])
        const isTaken = kind !== "prompts" && listed.has(plain)
        const name = isTaken
          ? `toolscope://${serverPart(supervisor.name)}/${plain}`
          : kind === "prompts"
            ? hostName(toolName(supervisor.name, plain))
            : plain
        listed.set(name, { supervisor, own: String(item[id]) })
        return { ...shown, [id]: name }
      })
    )
    return { [kind]: items }
  }

  /** Asks the server that lists the item, or all servers one after the other. */
  private async ask(
    kind: Kind,
    name: string,
    signal: AbortSignal,
    work: (own: string, live: Live, supervisor: Supervisor) => Promise<object>
  ): Promise<object> {
    const nobody = `no server offers ${JSON.stringify(name)}: list again what there is`
    let failure = new ProtocolError(ProtocolErrorCode.InvalidParams, nobody)
    for (const { own, supervisor } of await this.ownersOf(kind, name, signal)) {
      signal.throwIfAborted()
      try {
        return await supervisor.withLogin(
          async () => work(own, await supervisor.ready(), supervisor),
          async (login) => {
            signal.throwIfAborted()
            await unlessAborted(login(), signal, () => new Error("nobody waits for the answer"))
          }
        )
      } catch (error) {
        const { code, data, message } = error as { readonly code?: unknown } & Pick<ProtocolError, "data" | "message">
        const { secrets } = supervisor.resolved
        failure = ProtocolError.fromError(
          typeof code === "number" ? code : ProtocolErrorCode.InternalError,
          secrets.redactAnswer(message),
          secrets.redactJson(data)
        )
      }
    }
    throw failure
  }

  private async ownersOf(kind: Kind, name: string, signal: AbortSignal): Promise<ReadonlyArray<Owned>> {
    // a host may remember prompts from its last connection
    if (kind === "prompts" && !this.listed.prompts.has(name)) await this.list(kind, signal)
    const known = this.listed[kind].get(name)
    if (known !== undefined) return [known]
    if (kind === "prompts") return []
    const [, server, own = name] = /^toolscope:\/\/([^/]+)\/([\s\S]+)$/.exec(name) ?? []
    return this.fleet.ready
      .filter(({ supervisor }) => server === undefined || server === serverPart(supervisor.name))
      .filter(({ supervisor }) => supervisor.running.client.getServerCapabilities()?.resources !== undefined)
      .map(({ supervisor }) => ({ supervisor, own }))
  }

  private take(supervisor: Supervisor, { method, params = {} }: Notification): void {
    if (method === "notifications/message") {
      const said = supervisor.resolved.secrets.redactJson(params)
      const logger = [supervisor.name, ...(typeof said.logger === "string" ? [said.logger] : [])].join("/")
      this.onNotice({ method, params: { ...said, logger } })
    } else if (method === "notifications/resources/updated") {
      for (const [uri, owned] of this.watched) {
        if (owned.supervisor === supervisor && owned.own === params.uri) this.onNotice({ method, params: { uri } })
      }
    } else if (this.due.delete(method)) this.onNotice({ method })
  }
}

const changeOf = (kind: Kind): string =>
  kind === "prompts" ? "notifications/prompts/list_changed" : "notifications/resources/list_changed"
