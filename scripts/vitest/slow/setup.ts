// Runs around `npm test` and `npm run test:slow`: checks the files of the list first, and at the end says what was left out.
import type { TestProject } from "vitest/node"
import { listName, readList, slowAboveMillis } from "./list.ts"

export default async (project: TestProject): Promise<() => void> => {
  const { testFiles } = await project.globTestFiles()
  const missing = Object.keys(readList()).filter((file) => !testFiles.includes(`${project.config.root}/${file}`))
  if (missing.length > 0)
    console.warn(
      `${listName} names files that are not in the project "quick": ${missing.join(", ")}. Rename or delete their entries.`
    )
  return () => {
    if (project.getProvidedContext().half !== "quick") return
    console.log(`Skipped the tests that take over ${slowAboveMillis} ms of CPU, which ${listName} lists.`)
    console.log("To run them: npm run test:slow")
  }
}
