// The reporter of `npm run test:measure [-- FILE…]`. Rewrites the list of slow tests for each file whose tests have all passed.
import { existsSync, writeFileSync } from "node:fs"
import type { Reporter, TestModule } from "vitest/node"
import { type Costs, listPath, readList, readTestsOfGuarantees, updateList } from "./list.ts"

const costsOf = (module: TestModule): Costs =>
  Object.fromEntries([...module.children.allTests("passed")].map((test) => [test.fullName, test.meta().cpuMillis!]))

export default class Measure implements Reporter {
  onTestRunEnd(modules: ReadonlyArray<TestModule>): void {
    const passed = modules.filter((module) => module.state() === "passed")
    const measured = Object.fromEntries(passed.map((module) => [module.relativeModuleId, costsOf(module)]))
    const existing = Object.fromEntries(Object.entries(readList()).filter(([file]) => existsSync(file)))
    writeFileSync(listPath, `${JSON.stringify(updateList(existing, measured, readTestsOfGuarantees()), null, 2)}\n`)
  }
}
