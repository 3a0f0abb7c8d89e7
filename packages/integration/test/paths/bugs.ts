/**
 * The rows about the trace that a bug in a promise tool leaves for its developer.
 */
import { assert, vi } from "@effect/vitest"
import { contract } from "@toolscope/promise"
import { format } from "node:util"
import { call, type Spec } from "./path.ts"
import { everywhere, ownHandlers, type Rule } from "./rules.ts"

const cells = { ...everywhere, ...ownHandlers("its handlers are Effects") }

const printed = (): string => format(...vi.mocked(console.error).mock.calls.flat())

/** The name is new each time, because a process warns once for each tool. */
const makeRead = (execute: Spec["execute"]): Spec => ({
  name: `look_${crypto.randomUUID().slice(0, 8)}`,
  contract: contract.readOnly,
  execute
})

const countLines = (order: any, id: string): number => order[id].length

const connect = (id: string): never => {
  throw new RangeError(`no pool ${id} at postgres://ada:s3cret@db/shop`)
}

const ordinaryFailures: Readonly<Record<string, unknown>> = {
  fetch: new TypeError("fetch failed"),
  abort: new DOMException("This operation was aborted", "AbortError"),
  service: Object.assign(new Error("no such order"), { status: 404 })
}

export const bugs: ReadonlyArray<Rule> = [
  {
    name: "a bug in a tool is logged with its stack and without secrets, once for each place",
    cells,
    check: async (path) => {
      const look = makeRead(async ({ id }) => (id === "pool" ? connect(id) : countLines({ c: null }, id)))
      await using chat = await path.open({ tools: [look] })
      for (const id of ["a", "c", "pool"]) await chat.turn(call(look.name, id))
      assert.lengthOf(printed().match(/threw a programming error/g) ?? [], 2)
      assert.match(printed(), /reading 'length'.*countLines.*bugs\.ts:\d+.*no pool.*connect/s)
      assert.notInclude(printed(), "s3cret")
      assert.include(chat.read(), "no pool")
      assert.notInclude(chat.read(), "bugs.ts")
    }
  },
  {
    name: "a failed fetch, an abort and the error of a service are not logged as bugs",
    cells,
    check: async (path) => {
      const look = makeRead(({ id }) => Promise.reject(ordinaryFailures[id]))
      await using chat = await path.open({ tools: [look] })
      for (const id of Object.keys(ordinaryFailures)) await chat.turn(call(look.name, id))
      assert.include(chat.read(), "no such order")
      assert.notInclude(printed(), look.name)
    }
  }
]
