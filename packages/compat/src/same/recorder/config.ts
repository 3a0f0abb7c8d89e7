/**
 * The configuration of Vitest for the tree in the working directory: its own quick tests, with the recorder.
 */
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import type { ConfigEnv, ViteUserConfig } from "vitest/config"
import { BaseSequencer, type TestSpecification } from "vitest/node"

interface Project {
  readonly test: { readonly name: string; readonly setupFiles: Array<string> }
}

/** Files that share a worker can affect each other, so both trees run them in the same order. */
class ByPath extends BaseSequencer {
  override sort(files: Array<TestSpecification>): Promise<Array<TestSpecification>> {
    return Promise.resolve(files.toSorted((a, b) => (a.moduleId < b.moduleId ? -1 : 1)))
  }
}

export default async (env: ConfigEnv): Promise<ViteUserConfig> => {
  const workspace = (await import(pathToFileURL("vitest.workspace.ts").href)) as {
    readonly default: (env: ConfigEnv) => { readonly test: { readonly projects: ReadonlyArray<Project> } }
  }
  const { test } = workspace.default(env)
  const quick = test.projects.find((project) => project.test.name === "quick")!
  // the recorder comes first, because its hooks must be in place before Toolscope loads
  const setupFiles = [join(import.meta.dirname, "setup.ts"), ...quick.test.setupFiles]
  const projects = [{ ...quick, test: { ...quick.test, setupFiles, testTimeout: 30_000 } }]
  return { root: process.cwd(), test: { ...test, projects, sequence: { sequencer: ByPath } } }
}
