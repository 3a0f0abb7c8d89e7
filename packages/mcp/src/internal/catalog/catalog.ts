/**
 * The tools that the servers offer now. A new list replaces the last one of its server. A call is not sent if its tool has changed since the plan was
 * decoded, because the plan was made for another tool.
 */
import type { Tool as ServerTool } from "@modelcontextprotocol/client"
import { CallError, type Contract, Refusal, Tool } from "@toolscope/core"
import { withMcpInfo } from "@toolscope/core/internal/shared/reports"
import { escapeToken } from "effect/JsonPointer"
import * as Schema from "effect/Schema"
import { isDeepStrictEqual } from "node:util"
import { McpCallError } from "../../McpCallError.ts"
import { type ServerReason, UnknownTools } from "../../McpError.ts"
import { isOffered, listUnknownExclusions, needsApproval, readTimeout } from "../config/serverEntry.ts"
import { toModelOutput } from "../server/answer.ts"
import { call } from "../server/call.ts"
import type { Supervisor } from "../server/supervisor.ts"
import { cleaned, cleanedSchema } from "../text.ts"
import { exactOf, roundedSchema } from "../transport/wire.ts"
import { contractOf, withFullNames } from "./contract.ts"
import { fromJsonSchema, isUsable, ofResults, withOptionalDefaults } from "./jsonSchema.ts"
import type { LeftOut, Listed } from "./lists.ts"
import { withoutKey, type WrongName, wrongNames } from "./namedParameters.ts"
import { toolName } from "./names.ts"
import { remember } from "./origins.ts"
import type { Entry } from "./entry.ts"

export type { Entry, Hints } from "./entry.ts"

const maxDescription = 10_000

type Relied = readonly [inputSchema: object, outputSchema: object | undefined, contract: Contract.Contract]

/** The tools of one server. */
export class Catalog {
  entries: ReadonlyArray<Entry> = []
  /** The tools that cannot be offered, although the configuration does not exclude them. */
  leftOut: ReadonlyArray<LeftOut> = []
  private readonly supervisor: Supervisor
  /** The facts on which plans rely, by the server's name of the tool. If it changes, older plans can no longer call the tool. */
  private relied: ReadonlyMap<string, Relied> = new Map()
  /** The tools that the server has listed together with all of `excludeTools`, and that are therefore other tools. */
  private readonly namesBesideExclusions = new Set<string>()

  constructor(supervisor: Supervisor) {
    this.supervisor = supervisor
  }

  /** Takes the first list. Returns the reason if it cannot be used. */
  open(list: Listed): ServerReason | undefined {
    const { name, resolved } = this.supervisor
    const names = new Set([...list.items.map(({ name }) => name), ...list.leftOut.map(({ name }) => name)])
    const at = `/mcpServers/${escapeToken(name)}/toolscope/tools`
    const unknownPointers = [
      ...Object.keys(resolved.server.toolscope?.tools ?? {}).flatMap((tool) =>
        names.has(tool) ? [] : `${at}/${escapeToken(tool)}`
      ),
      ...listUnknownExclusions(resolved.server, names).map(
        (tool) => `/mcpServers/${escapeToken(name)}/excludeTools/${escapeToken(tool)}`
      )
    ]
    if (unknownPointers.length > 0) {
      const known = [...names].map((tool) => JSON.stringify(cleaned(tool, 100))).join(", ")
      const message = cleaned(
        known === "" ? "the server has no tools" : `no such tool; the server has ${known}`,
        maxDescription
      )
      return new UnknownTools({
        faults: unknownPointers.map((pointer) => ({ pointer, message }))
      })
    }
    const faults = list.items.flatMap((tool) =>
      this.wrongNamesOf(tool).map(({ field, message }) => ({
        pointer: `${at}/${escapeToken(tool.name)}/${field}`,
        message
      }))
    )
    if (faults.length > 0) return new UnknownTools({ faults })
    this.take(list)
    return undefined
  }

  /** Takes a further list. Returns whether the tools have changed. */
  take(list: Listed): boolean {
    const before = this.entries
    const tools = this.offered(list)
    const relied = new Map<string, Relied>()
    this.entries = tools.map((tool, i) => {
      const { annotations = {}, title } = tool
      const contract = contractOf(this.supervisor.resolved.server, tool.name, annotations)
      const known = this.relied.get(tool.name)
      const now: Relied = [tool.inputSchema, tool.outputSchema, contract]
      const isSame = isDeepStrictEqual(known, now)
      relied.set(tool.name, isSame ? known! : now)
      // an unchanged tool stays the same object
      const old = before[i]?.name === tool.name ? before[i] : before.find(({ name }) => name === tool.name)
      const description = this.describe(tool)
      if (old !== undefined && isSame && old.tool.description === description) return old
      const entry = {
        server: this.supervisor.name,
        name: tool.name,
        title: title === undefined ? undefined : this.clean(title, 200),
        tool: this.make(tool, contract, description, relied.get(tool.name)!),
        inputSchema: roundedSchema(this.shown(withOptionalDefaults(withoutKey(exactOf(tool.inputSchema), contract)))),
        outputSchema: roundedSchema(this.shown(exactOf(tool.outputSchema))),
        hints: annotations,
        more: this.supervisor.resolved.secrets.redactJson({
          ...(tool.icons === undefined ? {} : { icons: tool.icons }),
          ...(tool._meta === undefined ? {} : { _meta: tool._meta })
        })
      }
      remember(entry.tool, entry)
      return entry
    })
    this.relied = relied
    return before.length !== this.entries.length || before.some((entry, i) => entry !== this.entries[i])
  }

  /** The tools that the configuration wants, each name once. */
  private offered({ items, leftOut }: Listed): ReadonlyArray<ServerTool> {
    const { server } = this.supervisor.resolved
    const isWanted = (tool: string) => isOffered(server, tool) && server.toolscope?.tools?.[tool] !== false
    // If an excluded tool has vanished from a later list, a new tool may be that one under another name.
    const listedNames = new Set([...items, ...leftOut].map(({ name }) => name))
    const [lostExclusion] = listUnknownExclusions(server, listedNames)
    if (lostExclusion === undefined) for (const name of listedNames) this.namesBesideExclusions.add(name)
    const names = new Set<string>()
    const unusable: Array<LeftOut> = []
    const offered = items.filter((item) => {
      const { name: tool } = item
      const [wrong] = this.wrongNamesOf(item)
      const name = toolName(this.supervisor.name, tool)
      if (names.has(name)) unusable.push({ kind: "tool", name: tool, why: "another tool has the same name" })
      else if (wrong !== undefined) unusable.push({ kind: "tool", name: tool, why: wrong.message })
      else if (!this.namesBesideExclusions.has(tool))
        unusable.push({
          kind: "tool",
          name: tool,
          why: `it may be the excluded tool ${lostExclusion!} under a new name`
        })
      else if (item.execution?.taskSupport === "required" && isWanted(tool))
        unusable.push({ kind: "tool", name: tool, why: "it runs only as a task, which Toolscope does not support" })
      else if (isWanted(tool)) return names.add(name)
      return false
    })
    this.leftOut = [...leftOut.filter(({ name }) => isWanted(name)), ...unusable].map(({ kind, name, why }) => ({
      kind,
      name: this.clean(name, 200),
      why: this.clean(why, 500)
    }))
    return offered
  }

  private wrongNamesOf({ annotations, inputSchema, name }: ServerTool): ReadonlyArray<WrongName> {
    return wrongNames(inputSchema, contractOf(this.supervisor.resolved.server, name, annotations))
  }

  private clean(text: string, max: number): string {
    return cleaned(this.supervisor.resolved.secrets.redactAnswer(text), max)
  }

  /** The schema without secrets and control characters. */
  private shown<A>(schema: A): A {
    return cleanedSchema(this.supervisor.resolved.secrets.redactJson(schema), maxDescription) as A
  }

  private describe({ annotations, description, title }: ServerTool): string {
    return this.clean(description ?? title ?? annotations?.title ?? "", maxDescription)
  }

  private make(tool: ServerTool, contract: Contract.Contract, description: string, relied: Relied): Tool.Any {
    const { supervisor } = this
    const { inputSchema, name, outputSchema } = tool
    const parameters = withOptionalDefaults(withoutKey(inputSchema, contract))
    const isChecked = outputSchema !== undefined && isUsable(outputSchema)
    const changed = (): string | undefined => {
      const now = this.relied.get(name)
      if (now === relied) return undefined
      const which = `tool ${JSON.stringify(cleaned(name, 200))} of server ${JSON.stringify(supervisor.name)}`
      return now === undefined ? `${which} was removed` : `${which} has changed its schemas or its contract`
    }
    const { server } = supervisor.resolved
    const asks = needsApproval(supervisor.name, server, name, contract.effect !== "none")
    const made = Tool.fromPromise(toolName(supervisor.name, name), {
      description,
      parameters: fromJsonSchema(parameters, "expected parameters", this.shown(parameters)),
      success: (isChecked
        ? ofResults(outputSchema, this.shown(outputSchema))
        : Schema.Unknown) as typeof Schema.Unknown,
      failure: McpCallError,
      contract: withFullNames(contract, (read) => toolName(supervisor.name, read)),
      ...(asks !== false && { approval: "always" }),
      toModelOutput,
      execute: (params: unknown, context) => call({ supervisor, tool, contract, changed, isChecked }, params, context),
      catch: (rejection) => {
        if (isCallError(rejection) || rejection instanceof Refusal) return rejection
        // thrown instead of returned: the contract's `failure` does not judge it
        throw new CallError.CallError({ reason: new CallError.Rejected({ error: rejection }) })
      }
    })
    return withMcpInfo(made, {
      server: supervisor.name,
      onlyReads: contract.asserted === "hint" && tool.annotations?.readOnlyHint === true,
      timeout: readTimeout(server) ?? 0,
      asksIfPossible: asks === "ifPossible"
    })
  }
}

const isCallError = Schema.is(McpCallError)
