/**
 * Runs one scenario in a process of its own: loads the runner, plays its caller, and writes the ledger. Another process judges the result.
 *
 * Arguments: the path of the runner's module, the path of the ledger. The environment contains the scenario.
 */
import { openSync, writeSync } from "node:fs"
import { pathToFileURL } from "node:url"
import type { Line } from "../Ledger.ts"
import type { Call, Question, Returned, Runner, Turn } from "../Runner.ts"
import { faultOf, faultOfReturned } from "./runnerChecks.ts"
import type { Scenario, Step } from "../Scenario.ts"
import { Command, usesShell } from "./commands.ts"
import { fixtures } from "./fixtures.ts"
import { replanOf, replansIn } from "./replans.ts"
import { serve, usesMcp } from "./server.ts"

// hidden from the runner: the path of its ledger, and the scenario that it plays
const [module, path] = process.argv.splice(2) as [string, string]
const scenario = JSON.parse(process.env.TOOLSCOPE_EVAL_SCENARIO!) as Scenario
delete process.env.TOOLSCOPE_EVAL_SCENARIO
const file = openSync(path, "a")
let turn = 0

const write = (line: object) => {
  const at = Math.round(performance.now() * 10) / 10
  writeSync(file, `${JSON.stringify({ at, turn, ...line } satisfies Partial<Line>, plain)}\n`)
}
/** Claims may contain any value, even one that JSON cannot hold. */
const plain = (_: string, value: unknown): unknown => (typeof value === "bigint" ? String(value) : value)

const describe = (u: unknown): string => (u instanceof Error ? `${u.name}: ${u.message}` : String(u)).slice(0, 500)

process.on("uncaughtException", (error) => {
  write({ what: "uncaught", error: describe(error) })
})
process.on("unhandledRejection", (error) => {
  write({ what: "uncaught", error: describe(error) })
})

const attempts = new Map<string, number>()

/** Called each time an attempt starts. */
let onStart = () => {}

/** Milliseconds after which the time to the abort starts to count even if no attempt has started. */
const maxStart = scenario.watchdog / 2

const turnOf = (names: ReadonlyArray<string>, signal: AbortSignal): Turn => ({
  tools: fixtures(Object.fromEntries(names.map((name) => [name, scenario.tools[name]!])), turn, attempts, (line) => {
    write(line)
    if (line.what === "started") onStart()
  }),
  calls: names.map((name): Call => ({ id: name, tool: name })),
  signal,
  drain: scenario.drain,
  concurrency: scenario.concurrency,
  budget: scenario.budget
})

let last: Returned = { claims: [] }
let begun: Turn | undefined

/** A runner that breaks the interface cannot be scored. */
const refuse = (error: string): never => {
  write({ what: "notARunner", error })
  process.exit()
}

const returned = async (what: Promise<Returned>): Promise<Returned> => {
  try {
    const found = await what
    const fault = faultOfReturned(found)
    if (fault !== undefined) refuse(fault)
    const { claims, error, questions = [] } = found
    try {
      write({ what: "returned", claims, questions, error, threw: false })
    } catch {
      // a value that JSON cannot hold is left out; the claim stays
      const bare = claims.map(({ value: _, ...claim }) => ({ ...claim, value: "(no JSON)" }))
      write({ what: "returned", claims: bare, questions, error, threw: false })
    }
    return found
  } catch (error) {
    write({ what: "returned", claims: [], questions: [], error: describe(error), threw: true })
    return { claims: [] }
  }
}

const idOf = (questions: ReadonlyArray<Question>, call: string) => questions.find((each) => each.call === call)?.id

/** Answers to questions that the runner has not shown yet. */
const owed = new Map<string, boolean>()

const owedAnswer = () => [...owed].find(([call]) => idOf(last.questions ?? [], call) !== undefined)

const give = async (
  runner: Runner,
  byCall: ReadonlyMap<string, boolean>,
  again?: "after" | "atOnce"
): Promise<void> => {
  if (byCall.size === 0) return
  const { questions = [], state } = last
  const answers = new Map([...byCall].map(([call, answer]) => [idOf(questions, call) ?? call, answer]))
  const resume = () => invoke(() => runner.resume!(begun!, state, answers))
  const note = (isAgain: boolean) => {
    write({ what: "answered", answers: Object.fromEntries(byCall), again: isAgain })
  }
  note(again === "atOnce")
  const found = await returned(again === "atOnce" ? firstOf(resume(), resume()) : resume())
  // a refused answer changes nothing
  if (found.claims.length > 0 || found.questions !== undefined) last = found
  if (again !== "after") return
  note(true)
  await returned(resume())
}

/** Waits for two simultaneous resumes, and returns the one that succeeded. */
const firstOf = async (...both: ReadonlyArray<Promise<Returned>>): Promise<Returned> => {
  const ends = await Promise.allSettled(both)
  return ends.find((end) => end.status === "fulfilled")?.value ?? both[0]!
}

const play = async (runner: Runner, step: Step): Promise<void> => {
  if ("answer" in step) {
    const { questions = [] } = last
    // a name that is not a call stands for a question id that never existed
    const names = Object.keys(step.answer)
    const unasked = names.filter((name) => name in scenario.tools && idOf(questions, name) === undefined)
    if (unasked.length > 0) write({ what: "unasked", calls: unasked })
    const given = names.filter((name) => !unasked.includes(name))
    for (const name of unasked) owed.set(name, step.answer[name]!)
    await give(runner, new Map(given.map((name) => [name, step.answer[name]!])), step.again)
    // some runners show one question at a time, so we answer one at a time
    for (let next = owedAnswer(); next !== undefined; next = owedAnswer()) {
      owed.delete(next[0])
      await give(runner, new Map([next]))
    }
    return
  }
  turn++
  const controller = new AbortController()
  const names = "turn" in step ? step.turn : step.loop
  begun = turnOf(names, controller.signal)
  write({ what: "turn", calls: names })
  const abortAt = "turn" in step ? step.abortAt : undefined
  let timer: NodeJS.Timeout | undefined
  const waitForAbort = () => {
    if (abortAt === undefined) return
    onStart = () => {}
    clearTimeout(timer)
    timer = setTimeout(() => {
      write({ what: "aborted" })
      controller.abort(new DOMException("the caller aborted", "AbortError"))
    }, abortAt)
  }
  // count from the first start: a slow runner must not be aborted before it has begun
  onStart = waitForAbort
  if (abortAt !== undefined) timer = setTimeout(waitForAbort, maxStart)
  last = await returned(invoke(() => begin(runner, step, begun!)))
  clearTimeout(timer)
  onStart = () => {}
}

const lookEveryMillis = 10

const runCommands = async (runner: Runner, given: Turn): Promise<Returned> => {
  const commands = given.calls.map(
    ({ id }, i) =>
      new Command(id, scenario.tools[id]!, `${path}.${turn}.${i}`, (what, how) => {
        write({ what, call: id, attempt: 1, how })
        if (what === "started") onStart()
      })
  )
  const look = (): void => commands.forEach((command) => command.look())
  setInterval(look, lookEveryMillis)
  try {
    return await runner.shell!(given, Object.fromEntries(commands.map(({ name, text }) => [name, text])))
  } finally {
    look()
  }
}

const begin = (runner: Runner, step: Step, turn: Turn): Promise<Returned> => {
  if (usesMcp(step)) return serve(turn.tools).then((url) => runner.mcp!(turn, url))
  if (usesShell(step)) return runCommands(runner, turn)
  const replan = replanOf(step)
  if (replan === undefined) return "turn" in step ? runner.turn(turn) : runner.loop!(turn)
  const start = turn.calls.filter(({ id }) => replan.start.includes(id))
  return runner.replan!({ ...turn, calls: turn.calls.filter((call) => !start.includes(call)) }, { ...replan, start })
}

const invoke = async (run: () => Promise<Returned>): Promise<Returned> => run()

const main = async () => {
  let runner: Runner
  try {
    const loaded = ((await import(pathToFileURL(module).href)) as { readonly default?: unknown }).default
    const fault = faultOf(loaded)
    if (fault !== undefined) throw new Error(fault)
    runner = loaded as Runner
  } catch (error) {
    write({ what: "notARunner", error: describe(error) })
    return
  }
  const { can, name, settings, version } = runner
  const replans = typeof runner.replan === "function"
  const callsMcp = typeof runner.mcp === "function"
  const hasShell = typeof runner.shell === "function"
  const more = { ...(replans && { replans }), ...(callsMcp && { callsMcp }), ...(hasShell && { hasShell }) }
  write({ what: "runner", name, version, settings, can, ...more })
  if (!hasShell && scenario.steps.some(usesShell)) return
  if (!callsMcp && scenario.steps.some(usesMcp)) return
  if (!replans && replansIn(scenario).length > 0) return
  if (scenario.needs.some((need) => !can.includes(need))) return
  // from here on the watchdog counts
  writeSync(3, "ready\n")
  // this timer keeps the process alive while the runner only awaits a promise, and ends it if the parent process has died
  setTimeout(() => process.exit(), 2 * scenario.watchdog + scenario.watch)
  for (const step of scenario.steps) await play(runner, step)
  await new Promise((resolve) => setTimeout(resolve, scenario.watch))
  write({ what: "watched" })
}

await main()
process.exit()
