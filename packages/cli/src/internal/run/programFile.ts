/**
 * Turns the program of `toolscope run` into a plan with one call of `run_code`. So sessions, answers, journals and exit codes are those of a plan.
 */
import { PlanDocument, type Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import { type Fault, fault, type FaultTag } from "../refusal.ts"
import type { Decoded } from "./planFile.ts"

const tags = {
  Invalid: "BadProgram",
  UnknownTool: "UnknownTool",
  LimitExceeded: "BadProgram",
  Unavailable: "BadUsage",
  Threw: "BadProgram"
} as const satisfies Record<string, FaultTag>

/** Checks the program against its tools. */
export const decodeProgram = (
  path: string,
  code: string,
  tools: ReadonlyArray<Tool.Any>
): Effect.Effect<Decoded & { readonly tools: ReadonlyArray<Tool.Any> }, ReadonlyArray<Fault>> =>
  Effect.gen(function* () {
    const { CodeMode } = yield* Effect.promise(() => import("@toolscope/code"))
    yield* Effect.mapError(CodeMode.check(code, tools), ({ message, reason }) => [
      fault(`${path}: ${message.replace(/\. Nothing ran$/, "")}`, tags[reason._tag])
    ])
    const runCode = CodeMode.tool(tools, { declarations: 0 })
    const document = { toolscope: 1, plan: { call: runCode.name, params: { code } } }
    const decoded = yield* Effect.mapError(PlanDocument.decode(document, [runCode]), ({ faults }) => faults)
    return { ...decoded, document, tools: [runCode] }
  })
