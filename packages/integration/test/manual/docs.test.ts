/**
 * Every program in the documentation runs and prints the output on the page. Programs that start processes or servers run in test/live/.
 */
import { afterEach, assert, beforeEach, describe, it } from "@effect/vitest"
import * as EffectConsole from "effect/Console"
import * as Effect from "effect/Effect"
import { Console } from "node:console"
import { join } from "node:path"
import { Writable } from "node:stream"
import { comments, pages, type Program, write } from "./programs.ts"

// Effect keeps the first console that it sees. That must be the real one, on which later files of this worker listen.
Effect.runSync(EffectConsole.Console)

const programs = write(
  "docs",
  [...pages, ...comments].filter((program) => !program.isLive)
)
const isTest = ({ code }: Program): boolean => code.includes('from "@effect/vitest"')

// such a program registers its own tests
for (const { file, name } of programs.filter(isTest)) describe(name, () => import(file))

describe("a program in the documentation prints what the page says", () => {
  const { console } = globalThis
  let printed = ""
  beforeEach(() => {
    printed = ""
    const write = (chunk: Buffer, _: string, done: () => void) => {
      printed += chunk.toString()
      done()
    }
    globalThis.console = new Console(new Writable({ write }))
  })
  afterEach(() => {
    globalThis.console = console
  })

  for (const { file, name, prints } of programs.filter((program) => !isTest(program))) {
    it(name, async () => {
      // the recipes share this module, and each expects an empty ledger
      const { Shop, shop } = await import(join(file, "../shop.ts"))
      Object.assign(shop, new Shop())
      await import(file)
      // for what the program started and did not await
      await new Promise((resolve) => setTimeout(resolve, 60_000))
      if (prints !== undefined) assert.deepStrictEqual(printed.trimEnd().split("\n"), prints)
    })
  }
})
