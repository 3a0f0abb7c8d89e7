/**
 * The checks of `toolscope` beyond those that all adapters share.
 */
import {
  check as checkShared,
  expectDuration,
  expectFunction,
  expecting
} from "@toolscope/adapter/internal/shared/portable"
import type { ToolSet } from "ai"
import { isObject } from "effect/Predicate"
import { type Callable, notHonoured } from "./inProgram.ts"
import { wrongOwnTools } from "./ownTools.ts"
import { wrongToolApproval } from "./toolApproval.ts"
import type { Options } from "./types.ts"

const expectBoolean = expecting("true or false", (u) => typeof u === "boolean")

const ownOptions = {
  holdRepeats: expecting(
    'true, false, "ask" or "message"',
    (u) => typeof u === "boolean" || u === "ask" || u === "message"
  ),
  code: expectFunction,
  claim: expectFunction,
  allowEdits: expecting("true, false or a function", (u) => typeof u === "boolean" || typeof u === "function"),
  approvalExpires: expectDuration,
  approveFirst: expectBoolean,
  signal: expecting("an AbortSignal", (u) => u instanceof AbortSignal),
  toolApproval: undefined,
  id: undefined,
  conversation: expecting("the id of one chat, as text", (u) => typeof u === "string" && u !== ""),
  keep: undefined,
  onQuestion: expectFunction
}

export const check = (tools: ToolSet, options: Options<any>): void => {
  checkShared("toolscope()", options, {
    options: ownOptions,
    settings: { approvalExpires: expectDuration, streams: expectBoolean },
    tools: Object.keys(tools),
    together: () => [
      ...wrongToolApproval({ tools, toolApproval: options.toolApproval }),
      ...(options.log !== undefined && options.conversation === undefined
        ? ["log needs conversation: pass the id of the chat"]
        : []),
      ...(options.holdRepeats === "ask" && (options.code ?? options.onRepeat) !== undefined
        ? ['holdRepeats: "ask" goes with neither code nor onRepeat: use onRepeat alone']
        : []),
      ...wrongOwnTools(tools, options),
      ...wrongContracts(tools, options),
      ...(options.code ? wrongWithCode(tools, options) : [])
    ]
  })
}

const wrongContracts = (tools: ToolSet, { contracts = {} }: Options<any>): ReadonlyArray<string> =>
  Object.entries(contracts)
    .filter(([name, said]) => isObject(said) && "tools" in said && typeof tools[name]?.execute !== "function")
    .map(([name]) => `contracts.${name} lists tools, but ${name} has no execute`)

const wrongWithCode = (tools: ToolSet, { contracts, onQuestion, plan }: Options<any>): ReadonlyArray<string> => [
  ...(plan === undefined ? [] : ["remove plan: with code, each program is its own plan"]),
  ...(Object.hasOwn(tools, "run_code") ? ["code needs the name run_code: rename your tool"] : []),
  ...Object.entries(tools)
    .filter(
      ([, tool]) =>
        onQuestion === undefined && tool.execute !== undefined && Boolean(Reflect.get(tool, "needsApproval"))
    )
    .map(([name]) => `${name} needs approvals, which the AI SDK cannot ask for inside a program: pass onQuestion`),
  ...Object.entries(tools).flatMap(([name, tool]) =>
    typeof tool.execute === "function" ? notHonoured(name, tool as Callable, contracts?.[name]) : []
  )
]
