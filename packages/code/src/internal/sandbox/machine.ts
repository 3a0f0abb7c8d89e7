/**
 * One program in one QuickJS instance. The instance has no files, network, environment or host objects: its only way out is
 * `send`, which takes numbers and strings.
 */
import { readFileSync } from "node:fs"
import { stripTypeScriptTypes } from "node:module"
import { EvalFlags, type JSValueHandle, QuickJS, type QuickJSOptions, type Snapshot } from "quickjs-wasi"
import type { Command, Event, Failure, Limits, Program, Reaction } from "../protocol.ts"
import { compile, tooDeep } from "./compile.ts"

/** The engine with the guest runtime loaded. Each program starts from a copy. */
interface Image {
  readonly wasm: QuickJSOptions["wasm"]
  readonly extensions: NonNullable<QuickJSOptions["extensions"]>
  readonly snapshot: Snapshot
  readonly runtime: number
}

/** The guest's files are TypeScript in a checkout, and JavaScript in the published package. */
const extension = import.meta.url.endsWith(".ts") ? ".ts" : ".js"

const guestModule = (name: string): string => {
  const text = readFileSync(new URL(`../guest/${name}`, import.meta.url), "utf8")
  return extension === ".ts" ? stripTypeScriptTypes(text) : text
}

const moduleOf = (file: string): Image["wasm"] => {
  const { WebAssembly } = globalThis as unknown as { WebAssembly: { Module: new (bytes: Uint8Array) => Image["wasm"] } }
  return new WebAssembly.Module(readFileSync(new URL(import.meta.resolve(`quickjs-wasi/${file}`))))
}

const makeImage = async (): Promise<Image> => {
  const wasm = moduleOf("quickjs.wasm")
  const extensions = ["encoding", "structured-clone"].map((name) => ({ name, wasm: moduleOf(`${name}.so`) }))
  const vm = await QuickJS.create({ wasm, extensions, moduleLoader: { load: guestModule } })
  vm.setProp(
    vm.global,
    "send",
    vm.newFunction("send", () => vm.undefined)
  )
  const main = `main${extension}`
  const loading = vm.evalCode(guestModule(main), main, EvalFlags.TYPE_MODULE)
  const loaded: Array<JSValueHandle> = []
  const keep = vm.newEphemeralFunction((exports) => (loaded.push(exports.dup()), vm.undefined))
  vm.promiseThenRaw(loading, keep, keep)
  vm.executePendingJobs()
  if (loaded[0]!.isError) throw new Error(`the guest runtime did not load: ${loaded[0]!.toString()}`)
  const image = { wasm, extensions, runtime: vm.exportHandle(loaded[0]!), snapshot: vm.snapshot() }
  vm.dispose()
  return image
}

let image: Promise<Image> | undefined

/** Counts only this thread's own work where the runtime can, so that a busy machine does not use up a program's time. */
const cpuMillis = (): number => {
  const used = (process as Partial<typeof process>).threadCpuUsage?.()
  return used === undefined ? performance.now() : (used.user + used.system) / 1_000
}

const exceeded = (limit: keyof Limits): Failure => ({ _tag: "LimitExceeded", limit })

export class Machine {
  private vm!: QuickJS
  private runtime!: JSValueHandle
  private receive!: JSValueHandle
  private isLoaded = false
  private now = 0
  /** The reading of `cpuMillis` at which the program's time is up. */
  private deadline = Infinity
  private commands: Array<Command> = []
  private failure: Failure | undefined
  private readonly used = { time: 0, calls: 0, waits: 0, params: 0, logs: 0 }
  readonly limits: Limits

  private constructor(limits: Limits) {
    this.limits = limits
  }

  /** `beat` is called every few milliseconds while the program computes, but not inside a built-in function. */
  static async make(limits: Limits, beat: () => void): Promise<Machine> {
    const { extensions, runtime, snapshot, wasm } = await (image ??= makeImage())
    const machine = new Machine(limits)
    const vm = await QuickJS.restore(snapshot, {
      wasm,
      extensions,
      memoryLimit: limits.memory,
      maxStackSize: limits.stack,
      timezoneOffset: 0,
      interruptHandler: () => {
        beat()
        if (cpuMillis() > machine.deadline) machine.failure ??= exceeded("time")
        return machine.failure !== undefined
      },
      wasi: (memory: { readonly buffer: ArrayBuffer }) => ({
        clock_time_get: (_clock: number, _precision: bigint, out: number): number => {
          new DataView(memory.buffer).setBigUint64(out, BigInt(Math.floor(machine.now)) * 1_000_000n, true)
          return 0
        }
      })
    })
    vm.registerHostCallback("send", (...args) => {
      machine.take(args)
      return vm.undefined
    })
    machine.vm = vm
    machine.runtime = vm.importHandle(runtime)
    machine.receive = machine.runtime.getProp("receive")
    return machine
  }

  /** Compiles the program, and runs it until it waits for the host. */
  start({ seed, source, startedAt, tools, version }: Program): Reaction {
    const { vm } = this
    const code = compile(source, tools, version)
    if (typeof code !== "string") return { taken: 0, commands: [], failure: code, isWorkerSpent: code === tooDeep }
    this.now = startedAt
    return this.react(() => {
      const program = vm.evalCode(code, "program")
      this.isLoaded = true
      vm.callFunction(this.runtime.getProp("start"), vm.undefined, program, vm.newNumber(seed), vm.newNumber(version))
      return 0
    })
  }

  feed(events: ReadonlyArray<Event>): Reaction {
    const { vm } = this
    return this.react(() => {
      let taken = 0
      for (const { at, id, isOk, json } of events) {
        const before = this.commands.length
        this.now = Math.max(this.now, at)
        vm.withScope(() => {
          const args = [vm.newNumber(id), isOk ? vm.true : vm.false, vm.newString(json)]
          vm.callFunction(this.receive, vm.undefined, ...args)
        })
        taken++
        if (this.failure !== undefined || this.commands.slice(before).some(({ op }) => op !== "log")) break
      }
      return taken
    })
  }

  dispose(): void {
    this.vm.dispose()
  }

  private react(run: () => number): Reaction {
    const { limits, used } = this
    const began = cpuMillis()
    this.deadline = began + limits.time - used.time
    let taken = 0
    try {
      taken = run()
    } catch (error) {
      this.failure ??= failureOf(error, this.isLoaded)
    }
    used.time += cpuMillis() - began
    const { commands, failure } = this
    this.commands = []
    // the calls of a step that did not finish never start
    return failure === undefined
      ? { taken, commands }
      : { taken, failure, commands: commands.filter(({ op }) => op === "log") }
  }

  private take(args: ReadonlyArray<JSValueHandle>): void {
    if (this.failure !== undefined) return
    const { limits, used } = this
    const command = commandOf(args)
    if (command.op === "log") return this.log(command.text)
    this.commands.push(command)
    if (command.op === "call") {
      if (++used.calls > limits.calls) this.failure = exceeded("calls")
      // the host keeps the parameters until the program ends
      if ((used.params += command.params.length + command.tool.length) > limits.memory)
        this.failure = exceeded("memory")
    }
    const isWait = command.op === "sleep" || command.op === "describe" || command.op === "open"
    // a retry with a timeout in a block needs three for one call
    if (isWait && ++used.waits > 3 * limits.calls) this.failure = exceeded("calls")
    if (command.op === "return" && command.json.length > limits.output) this.failure = exceeded("output")
  }

  private log(text: string): void {
    const { commands, limits, used } = this
    const room = limits.logs - used.logs
    if (room < 0) return
    used.logs += text.length + 1
    const cut = `${text.slice(0, room).toWellFormed()}… [the logs end here, after ${limits.logs} characters]`
    commands.push({ op: "log", text: used.logs > limits.logs ? cut : text })
  }
}

/** An error that no `catch` of the program could have caught, or that happened in the runtime between its jobs. */
const failureOf = (error: unknown, isLoaded: boolean): Failure => {
  const { message, name, stack = "" } = error as Error
  if (/out of memory/.test(message)) return exceeded("memory")
  if (/call stack|stack overflow/i.test(message)) return exceeded("stack")
  const line = lineOf(Number(/program:(\d+)/.exec(stack)?.[1]))
  return { _tag: isLoaded ? "Threw" : "Invalid", line, message: `${name}: ${message}` }
}

const lineOf = (number: number): number => (Number.isSafeInteger(number) ? number : 0)

/** The host keeps names and queries, and shows names in the list of calls. */
const [maxName, maxQuery] = [256, 2_000]

/** A program can change the built-ins on which the guest's checks rely, so nothing here trusts those checks. */
const commandOf = ([first, ...rest]: ReadonlyArray<JSValueHandle>): Command => {
  const op = first!.toString() as Command["op"]
  const number = (index: number): number => rest[index]!.toNumber()
  const text = (index: number): string => rest[index]!.toString()
  switch (op) {
    case "call":
      return {
        op,
        id: number(0),
        block: number(1),
        line: lineOf(number(2)),
        tool: text(3).slice(0, maxName).toWellFormed(),
        params: text(4)
      }
    case "sleep":
      return { op, id: number(0), millis: Number.isFinite(number(2)) ? Math.max(0, number(2)) : 0 }
    case "describe":
      return { op, id: number(0), query: text(4).slice(0, maxQuery) }
    case "open":
      return { op, id: number(0), block: number(1) }
    case "log":
      return { op, text: text(4) }
    case "return":
      return { op, json: text(4) }
    case "throw":
      return { op, line: lineOf(number(2)), message: text(4) }
    default:
      return { op, id: number(0) }
  }
}
