// Skips the tests of the other half in `npm test` and `npm run test:slow`, and notes the CPU time of each test.
import { inject, type RunnerTask, type RunnerTestCase, type RunnerTestFile, type TestContext, TestRunner } from "vitest"
import { isThorough } from "../effort.ts"
import { describeStaleNames, findMistake, type Half, isListed, readList, readTestsOfGuarantees } from "./list.ts"

declare module "vitest" {
  interface ProvidedContext {
    half: Half | "both"
  }
  interface TaskMeta {
    cpuMillis?: number
  }
}

const list = readList()
const ofGuarantees = readTestsOfGuarantees()

const testsOf = (task: RunnerTask): Array<RunnerTestCase> =>
  task.type === "test" ? [task] : task.tasks.flatMap(testsOf)

const halfOf = ({ file, fullTestName }: RunnerTestCase): Half =>
  isListed(list[file.name] ?? {}, fullTestName) ? "slow" : "quick"

const checkEntries = (file: RunnerTestFile): void => {
  const names = testsOf(file).map(({ fullTestName }) => fullTestName)
  const listed = list[file.name] ?? {}
  // Vitest hides what a passing file logs
  for (const warning of describeStaleNames(listed, names)) process.stderr.write(`${file.name}: ${warning}\n`)
  const message = findMistake(listed, names, ofGuarantees.includes(file.name))
  if (message !== undefined) file.result = { state: "fail", errors: [{ message }] }
}

/** A busy machine barely changes this time, unlike that of a clock. */
const readCpuMillis = (): number => {
  const { system, user } = process.cpuUsage()
  return (system + user) / 1000
}

export default class Runner extends TestRunner {
  readonly #startedAt = new WeakMap<RunnerTask, number>()

  /** Vitest calls this as it declares a test. A test that we skipped any later would be missing from its counts. */
  override extendTaskContext(context: TestContext): TestContext {
    const half = inject("half")
    const test: RunnerTestCase = context.task
    if (half !== "both" && halfOf(test) !== half) test.mode = "skip"
    return super.extendTaskContext(context)
  }

  onCollected(files: ReadonlyArray<RunnerTestFile>): void {
    // some names count their seeds, and the list has those of the sample
    if (inject("half") === "both" || isThorough) return
    // a file that has failed to load keeps its own error
    for (const file of files) if (file.result?.state !== "fail") checkEntries(file)
  }

  override onBeforeRunTask(test: RunnerTask): Promise<void> {
    this.#startedAt.set(test, readCpuMillis())
    return super.onBeforeRunTask(test)
  }

  override onAfterRunTask(test: RunnerTask): void {
    test.meta.cpuMillis = Math.round(readCpuMillis() - this.#startedAt.get(test)!)
    super.onAfterRunTask(test)
  }
}
