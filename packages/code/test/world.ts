/**
 * Tools that write what they really do into a list, and a way to run a program against them in virtual time.
 */
import { Commit, Contract, Fanout, Log, Plan, Questions, Report, Session, Tool } from "@toolscope/core"
import { Laws } from "@toolscope/testing"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { CodeMode } from "../src/index.ts"
import { Sandboxes } from "../src/internal/host.ts"
import { limitsOf } from "../src/internal/limits.ts"
import type { Program } from "../src/internal/protocol.ts"
import { Machine } from "../src/internal/sandbox/machine.ts"
import type { Sandbox } from "../src/internal/sandbox/pool.ts"

const parameters = Schema.Struct({ id: Schema.optional(Schema.String), ms: Schema.optional(Schema.Finite) })
const common = { parameters, success: Schema.String, failure: Schema.String }

export interface Ledger {
  readonly write: (line: string) => void
  readonly has: (line: string) => boolean
  /** Changes how long each call takes. */
  readonly delay?: (ms: number) => number
}

export const toolsOf = ({ delay = (ms) => ms, has, write }: Ledger): ReadonlyArray<Tool.Any> => {
  const pause = (ms = 0) => Effect.suspend(() => Effect.sleep(delay(ms)))
  const idOf = (params: unknown) => (params as { id?: string }).id ?? ""
  const writer = (name: string, options: { isUndoable?: true; approval?: "always" } = {}) => {
    const undo = (id: string) => (has(`${name} ${id}`) && !has(`undo ${id}`) ? write(`undo ${id}`) : undefined)
    return Tool.make(name, {
      ...common,
      approval: options.approval ?? "never",
      contract: Contract.make({
        effect: "additive",
        commit: "marked",
        probe: ({ params }) => Effect.sync(() => has(`${name} ${idOf(params)}`)),
        ...(options.isUndoable && { compensate: ({ params }) => Effect.sync(() => undo(idOf(params))) })
      }),
      handler: ({ id = "", ms }) =>
        Effect.as(Effect.andThen(pause(ms), Commit.run(Effect.sync(() => write(`${name} ${id}`)))), id)
    })
  }
  return [
    Tool.make("get", {
      ...common,
      contract: Contract.readOnly,
      handler: ({ id = "", ms }) => Effect.as(pause(ms), id)
    }),
    Tool.make("fail", {
      ...common,
      contract: Contract.readOnly,
      handler: ({ ms }) => Effect.andThen(pause(ms), Effect.fail("sold out"))
    }),
    writer("put"),
    writer("pay", { approval: "always" }),
    writer("hold", { isUndoable: true }),
    writer("rent", { isUndoable: true, approval: "always" }),
    // ignores its signal
    Tool.fromPromise("mail", {
      ...common,
      contract: Contract.irreversible,
      execute: async ({ id = "", ms = 0 }) => {
        await new Promise((resolve) => setTimeout(resolve, delay(ms)))
        write(`mail ${id}`)
        return id
      }
    })
  ]
}

export const world = (lines: Array<string> = [], delay?: Ledger["delay"]) => ({
  lines,
  tools: toolsOf({ write: (line) => lines.push(line), has: (line) => lines.includes(line), ...(delay && { delay }) })
})

/** Keeps virtual time still until a promise has settled. */
const inNoTime = async <A>(work: Promise<A>): Promise<A> => {
  const state = { isDone: false }
  const spin = (): unknown => state.isDone || setImmediate(spin)
  spin()
  return work.finally(() => (state.isDone = true))
}

/** The real machine in this thread. Each reaction comes after `turns()` turns of the event loop, as if from a worker. */
export const inThisThread = (turns = () => 1) =>
  Effect.provideService(Sandboxes, (program: Program): Sandbox => {
    const made = inNoTime(Machine.make(program.limits, () => {}))
    const later = async () => {
      for (let left = turns(); left > 0; left--) await new Promise(setImmediate)
      return made
    }
    return {
      start: async () => (await later()).start(program),
      feed: async (events) => (await later()).feed(events),
      close: () => void made.then((machine) => setImmediate(() => machine.dispose()))
    }
  })

export const defaults = limitsOf()

export interface Options extends CodeMode.Options, Fanout.Options {
  readonly tools?: ReadonlyArray<Tool.Any>
}

/** The JSON report of `run_code`'s call, as the result of a durable program. */
export const programOf = (
  code: string,
  tools: ReadonlyArray<Tool.Any>,
  { author = "application", sandbox = {}, ...options }: Omit<Options, "tools"> = {}
) =>
  Fanout.start(Plan.call(CodeMode.tool(tools, { author, sandbox }), { code }), options).pipe(
    Effect.flatMap((handle) => handle.report),
    Effect.map((report) => Report.toJson(report).calls[0]!),
    Effect.scoped,
    Effect.provide(Questions.suspend)
  ) as Effect.Effect<Report.Json["calls"][number]>

export const endOf = (call: Report.Json["calls"][number]) => {
  const { calls = [], logs = [], message, reason, value } = (call.value ?? call.error?.details ?? {}) as any
  const outcomes = calls.map(({ changes = [], outcome, tool }: any) => [tool, outcome, changes].flat().join(" "))
  return { value, error: message ?? call.error?.message, reason, logs, calls, outcomes, call }
}

/** Runs a program under a log, and checks the laws. */
export const run = async (code: string, { tools: more = [], ...options }: Options = {}) => {
  const { lines, tools } = world()
  const log = Log.memory()
  const began = Date.now()
  const call = await Effect.runPromise(
    Session.run(programOf(code, [...tools, ...more], options), { id: "s", log }).pipe(inThisThread())
  )
  const millis = Date.now() - began
  Laws.expectLaws(await Effect.runPromise(Session.journal(log, "s")))
  return { ...endOf(call), lines, millis }
}
