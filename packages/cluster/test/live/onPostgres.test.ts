/**
 * Runs the tests of Programs again on PostgreSQL, where a job takes the short ways of `requests/sender.ts`. These files
 * keep real time, and reach their logs only through a runner.
 * Each path gets a database. @isolated
 */
import { afterAll, describe } from "@effect/vitest"
import { startPostgresWith } from "../../../durable/test/postgres.ts"
import { Runner } from "../../src/index.ts"
import { runners } from "./checkout.ts"

const postgres = await startPostgresWith(["max_connections=400"])
afterAll(() => postgres[Symbol.asyncDispose]())

const urlsByFile = new Map<string, string>()

runners.make = (file, options) => {
  const url = urlsByFile.get(file) ?? postgres.newDatabase()
  if (file !== ":memory:") urlsByFile.set(file, url)
  return Runner.postgres(url, options)
}

for (const name of ["children", "finishing", "oldKeys", "supplier", "undoInDeploy"])
  describe(`${name} on PostgreSQL`, async () => {
    await import(`./${name}.test.ts`)
  })
