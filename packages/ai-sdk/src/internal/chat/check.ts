/**
 * The checks of `createChats`. The service checks the options that we pass on.
 */
import {
  check as checkShared,
  expectDuration,
  expectFunction,
  expecting
} from "@toolscope/adapter/internal/shared/portable"
import { isTool } from "@toolscope/core/Tool"
import { isObject } from "effect/Predicate"
import { type Callable, hidesValue } from "../inProgram.ts"
import type { ChatsOptions } from "./types.ts"

export const ofService = [
  "declares",
  "early",
  "fanout",
  "holdRepeats",
  "limits",
  "maxTurns",
  "name",
  "plan",
  "prompt",
  "repair",
  "resultLimits",
  "serviceName",
  "session",
  "shorten",
  "strict"
] as const

const expectBoolean = expecting("true or false", (u) => typeof u === "boolean")
const expectObject = expecting("an object", isObject)

const own = {
  model: expecting('a model of the AI SDK, such as anthropic("claude-sonnet-4-5"), or a list of them', (u) =>
    Array.isArray(u) ? u.length > 0 && u.every(isObject) : isObject(u)
  ),
  modelSettings: expectObject,
  tools: expecting("an object of tools by name", (u) => isObject(u) && Object.values(u).every(isObject)),
  offer: expectFunction,
  instructions: expecting("a string or a function", (u) => typeof u === "string" || typeof u === "function"),
  user: expectFunction,
  log: expecting(
    'the name of a file, or a URL that begins with "postgres://"',
    (u) => typeof u === "string" && u !== ""
  ),
  cluster: expectObject,
  encryption: undefined,
  maxBytes: undefined,
  drain: expectDuration,
  code: expectFunction,
  mcp: expectObject,
  clientTools: expectBoolean,
  inbox: expectObject,
  path: expecting('a path that begins with "/"', (u) => typeof u === "string" && u.startsWith("/")),
  showErrors: expectBoolean,
  maxBodyBytes: expecting("a positive number", (u) => typeof u === "number" && u > 0)
}

const settings = {
  approvalExpires: expectDuration,
  approver: expecting('"reviewer"', (u) => u === "reviewer"),
  background: expectBoolean
}

export const isPostgres = (log: string): boolean => /^postgres(ql)?:\/\//.test(log)

const wrongInTool = (name: string, tool: object, options: ChatsOptions): ReadonlyArray<string | false> => {
  const contract = options.contracts?.[name]
  const { background, ...rest } = options.settings?.[name] ?? {}
  const hasMore = contract !== undefined || Object.keys(rest).length > 0
  if (isTool(tool))
    return [
      tool.name !== name && `tools.${name} is named ${tool.name}: use one name`,
      hasMore && `${name} has its own contract and settings: remove it from contracts and settings`
    ]
  const definition = tool as Partial<Callable>
  if (definition.execute === undefined)
    return [
      (Object.keys(rest).length > 0 || background === true) && `${name} has no execute, so it takes no settings`,
      isObject(contract) && "tools" in contract && `contracts.${name} lists tools, but ${name} has no execute`
    ]
  return [
    typeof definition.description === "function" && `the description of ${name} must be a string`,
    rest.approver !== undefined && !definition.needsApproval && `${name} has an approver: give it needsApproval`,
    isObject(contract) &&
      "compensate" in contract &&
      hidesValue(tool as Callable) &&
      `${name} has toModelOutput, so its compensate would not get the whole value: make it with tool() of @toolscope/promise`
  ]
}

const wrongTogether = (options: ChatsOptions): ReadonlyArray<string> => {
  const { cluster, log = "", model, tools = {}, user } = options as Partial<ChatsOptions>
  return [
    model === undefined && "model is required",
    user === undefined && "user is required: pass a function that returns { id } for a request, or nothing for 401",
    log === "" && 'log is required: pass the name of a file, such as "chats.db"',
    isPostgres(log) && cluster?.address === undefined && "with PostgreSQL, pass cluster: { address: { host, port } }",
    !isPostgres(log) && log.includes("://") && 'log must be the name of a file, or begin with "postgres://"',
    !isPostgres(log) && cluster !== undefined && 'cluster needs a log that begins with "postgres://"',
    ...Object.entries(tools).flatMap(([name, tool]) => wrongInTool(name, tool, options))
  ].filter((why) => why !== false)
}

export const check = (options: ChatsOptions): void => {
  if (!isObject(options satisfies object)) throw new TypeError("createChats(): options must be an object")
  const known: ReadonlyArray<string> = [...Object.keys(own), "contracts", "settings", ...ofService]
  const unknown = Object.keys(options).find((key) => !known.includes(key))
  if (unknown !== undefined)
    throw new TypeError(`createChats(): unknown option ${JSON.stringify(unknown)}; known are ${known.join(", ")}`)
  checkShared("createChats()", options, {
    options: { ...own, ...Object.fromEntries(ofService.map((key) => [key, undefined])) },
    settings,
    tools: Object.keys(options.tools ?? {}),
    together: () => wrongTogether(options)
  })
}
