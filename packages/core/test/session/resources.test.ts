/**
 * Calls that use the same resource, such as two edits of one file.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, type Report, Session, Tool } from "@toolscope/core"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import { TestClock } from "effect/testing"
import { reportOf } from "../support.ts"

const joined = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(effect)
    yield* TestClock.adjust("1 hour")
    return yield* Fiber.join(fiber)
  })

/** Records how many calls run at the same time, at most: per path and in total. */
const files = (effect: "mutating" | "none" = "mutating", millis = 1_000) => {
  const running = new Map<string, number>()
  const most = new Map<string, number>()
  const add = (path: string, n: number) => {
    running.set(path, (running.get(path) ?? 0) + n)
    most.set(path, Math.max(most.get(path) ?? 0, running.get(path)!))
  }
  const edit = Tool.make("edit", {
    parameters: Schema.Struct({ path: Schema.String }),
    contract: Contract.make({ effect, resource: ({ path }: { readonly path: string }) => path }),
    handler: ({ path }) =>
      Effect.acquireUseRelease(
        Effect.sync(() => [path, "all"].forEach((name) => add(name, 1))),
        () => Effect.sleep(millis),
        () => Effect.sync(() => [path, "all"].forEach((name) => add(name, -1)))
      )
  })
  return { edit, most: (path: string) => most.get(path) }
}
const plan = (edit: ReturnType<typeof files>["edit"], ...paths: ReadonlyArray<string>) =>
  Plan.all(paths.map((path) => Plan.call(edit, { path })))

describe("calls that change the same resource", () => {
  it.effect("run one after the other, beside calls that change another one", () =>
    Effect.gen(function* () {
      const { edit, most } = files()
      yield* joined(Fanout.run(plan(edit, "a", "a", "b", "b", "a")))
      assert.deepStrictEqual([most("a"), most("b"), most("all")], [1, 1, 2])
    })
  )

  it.effect("have their whole timeout, however long they waited", () =>
    Effect.gen(function* () {
      const { edit, most } = files("mutating", 900)
      yield* joined(Fanout.run(plan(edit, "a", "a", "a", "a"), { timeout: "1 second" }))
      assert.strictEqual(most("a"), 1)
    })
  )

  it.effect("may run together if the application says so, in a session and in a single fan-out", () =>
    Effect.gen(function* () {
      const limits = { resources: { a: 2 } }
      const single = files()
      yield* joined(Fanout.run(plan(single.edit, "a", "a", "a"), { limits }))
      assert.strictEqual(single.most("a"), 2)
      const shared = files()
      const session = yield* Session.make({ limits })
      yield* joined(session.fanout(plan(shared.edit, "a", "a", "a")))
      assert.strictEqual(shared.most("a"), 2)
    })
  )

  it.effect("do not wait for their own caller", () =>
    Effect.gen(function* () {
      const { edit, most } = files()
      const Rename = Tool.make("rename", {
        contract: Contract.make({ effect: "mutating", resource: "a" }),
        handler: () => Effect.orDie(Fanout.run(plan(edit, "a", "a")))
      })
      yield* joined(Fanout.run(Plan.all([Plan.call(Rename), Plan.call(Rename)])))
      assert.strictEqual(most("a"), 1)
    })
  )

  it.effect("leave nothing locked when they are stopped while they wait", () =>
    Effect.gen(function* () {
      const { edit, most } = files()
      const session = yield* Session.make()
      const first = yield* Effect.forkChild(Effect.exit(session.fanout(plan(edit, "a", "a", "a"))))
      yield* TestClock.adjust("100 millis")
      yield* session.cancel()
      yield* Fiber.join(first)
      yield* joined(session.fanout(plan(edit, "a", "a")))
      assert.strictEqual(most("a"), 1)
    })
  )
})

describe("calls that only read", () => {
  it.effect("share a resource", () =>
    Effect.gen(function* () {
      const { edit, most } = files("none")
      yield* joined(Fanout.run(plan(edit, "a", "a", "a")))
      assert.strictEqual(most("a"), 3)
    })
  )
})

describe("a limit", () => {
  const { edit } = files()
  const Fixed = Tool.make("fixed", { contract: Contract.make({ effect: "mutating", resource: "disk" }) })
  const faultsOf = <A, E extends { readonly _tag: string }, R>(effect: Effect.Effect<A, E, R>) =>
    Effect.map(Effect.flip(effect), (error) => {
      assert.strictEqual(error._tag, "PlanError")
      return (error as unknown as { readonly faults: ReadonlyArray<{ pointer: string; message: string }> }).faults.map(
        ({ message, pointer }) => `${pointer}: ${message}`
      )
    })

  it.effect("for a tool or a resource that does not exist is refused, with the names that do", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* faultsOf(Fanout.run(plan(edit, "a"), { limits: { tools: { Edit: 1 } } })), [
        '/limits/tools/Edit: no tool is named "Edit": expected edit'
      ])
      assert.deepStrictEqual(yield* faultsOf(Session.make({ tools: [Fixed], limits: { resources: { disc: 1 } } })), [
        '/limits/resources/disc: no resource is named "disc": expected disk. If it appears later, list its tool in the tools of the session'
      ])
      // here only the parameters say which resource a call uses
      yield* Session.make({ tools: [Fixed, edit], limits: { resources: { "notes.txt": 2 } } })
    })
  )

  it.effect("that stands in the wrong place is refused, with the right place", () =>
    Effect.gen(function* () {
      const wrong = (limits: object) => faultsOf(Fanout.run(plan(edit, "a"), { limits }))
      assert.deepStrictEqual(yield* wrong({ edit: 1 }), [
        "/limits/edit: unknown limit edit: expected concurrency, tools, resources or waiting. To limit a tool, write tools: { edit: 1 }"
      ])
      assert.deepStrictEqual(yield* wrong({ a: 2 }), [
        "/limits/a: unknown limit a: expected concurrency, tools, resources or waiting. To limit a resource, write resources: { a: 2 }"
      ])
      assert.deepStrictEqual(yield* wrong({ Edit: 1, "my file": 1 }), [
        "/limits/Edit: unknown limit Edit: expected concurrency, tools, resources or waiting. To limit a tool, write tools: { Edit: 1 }",
        '/limits/my file: unknown limit my file: expected concurrency, tools, resources or waiting. To limit a tool, write tools: { "my file": 1 }'
      ])
      assert.deepStrictEqual(yield* wrong({ tools: 1, resources: ["a"] }), [
        "/limits/tools: tools must be an object such as { search: 2 }, got 1",
        "/limits/resources: resources must be an object such as { search: 2 }, got an array"
      ])
      assert.deepStrictEqual(yield* faultsOf(Session.make({ limits: { edit: 1 } as object })), [
        "/limits/edit: unknown limit edit: expected concurrency, tools, resources or waiting. To limit a tool, write tools: { edit: 1 }"
      ])
      assert.deepStrictEqual(yield* faultsOf(Session.make({ limits: 3 as never })), [
        "/limits: limits must be an object such as { tools: { search: 2 } }, got 3"
      ])
    })
  )

  it.effect("inside a handler is refused", () =>
    Effect.gen(function* () {
      const inner = faultsOf(Fanout.run(plan(edit, "a"), { limits: { tools: { edit: 1 } } }))
      assert.deepStrictEqual(yield* Fanout.run(Plan.effect(inner, Contract.readOnly)), [
        "/limits: a fan-out inside a handler uses the permits of the fan-out around it: remove limits"
      ])
    })
  )
})

describe("a contract whose resource cannot be computed", () => {
  const throws = (): string => {
    throw new Error("no path")
  }
  it.effect.each([
    ["threw: no path", throws],
    ["must return text, got number", () => 7 as never]
  ] as const)("is a fault of the plan: the function %s", ([wrong, resource]) =>
    Effect.gen(function* () {
      const Broken = Tool.make("broken", {
        contract: Contract.make({ effect: "mutating", resource }),
        handler: () => Effect.void
      })
      const error = yield* Effect.flip(Fanout.run(Plan.call(Broken)))
      assert.include(error.message, `resource of "broken": the function ${wrong}`)
    })
  )
})

describe("a call that waits for two permits", () => {
  const [edit, touch] = ["edit", "touch"].map((name) => {
    const tool = Tool.make(name, {
      parameters: Schema.Struct({ path: Schema.String, millis: Schema.Int }),
      contract: Contract.make({ effect: "mutating", resource: ({ path }: { readonly path: string }) => path }),
      handler: ({ millis }) => Effect.sleep(millis)
    })
    return (path: string, millis = 20) => Plan.call(tool, { path, millis })
  }) as [Use, Use]
  type Use = (path: string, millis?: number) => Plan.Plan<void>
  const startsOf = ({ calls }: Report.Report) => calls.map(({ startedAt }) => startedAt)

  it.effect("does not starve while newer calls take each of them in turn", () =>
    Effect.gen(function* () {
      const plan = Plan.all([edit("b"), touch("a", 10), edit("a"), touch("a"), edit("b"), touch("c", 1)])
      assert.deepStrictEqual(startsOf(yield* reportOf(plan, { limits: { tools: { edit: 1 } } })), [0, 0, 20, 40, 40, 0])
    })
  )

  it.effect("is overtaken by essential calls first, and by older ones before newer ones", () =>
    Effect.gen(function* () {
      const plan = Plan.all([edit("a", 99), edit("a"), Plan.advisory(touch("b")), touch("c"), touch("d"), touch("c")])
      assert.deepStrictEqual(startsOf(yield* reportOf(plan, { limits: { concurrency: 2 } })), [0, 99, 60, 0, 20, 40])
    })
  )
})
