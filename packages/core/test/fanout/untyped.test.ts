/**
 * Mistakes that only the types would have caught. Most are reported as faults, with a pointer, before any call starts.
 */
import { assert, describe, it } from "@effect/vitest"
import { Contract, Fanout, Plan, Session, Tool } from "@toolscope/core"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { ok, reading } from "../support.ts"

const wrong = (value: unknown) => value as never
const rejects = wrong(() => Promise.reject(new Error("down")))
const callWith = (options: object) =>
  Plan.call(Tool.make("tool", { contract: reading, handler: () => Effect.void, ...options }))

const faultsOf = (plan: Plan.Plan<unknown, unknown>, options?: Fanout.Options) =>
  Effect.map(Effect.flip(Fanout.run(plan, options)), (error) =>
    error._tag === "PlanError" ? error.faults.map(({ message, pointer }) => `${pointer}: ${message}`) : [error.message]
  )

const refuses = (
  cases: Record<string, readonly [plan: () => Plan.Plan<unknown, unknown>, fault: RegExp, options?: object]>
) => {
  for (const [name, [plan, fault, options]] of Object.entries(cases))
    it.effect(`refuses ${name}`, () =>
      Effect.map(faultsOf(plan(), options), (faults) => assert.match(faults.join("\n"), fault))
    )
}

describe("a value that is not a plan", () => {
  const values = [Effect.void, Promise.resolve(), [ok(1)], { a: ok(1) }, () => ok(1), false, undefined, null, "text"]
  const places: Record<string, (value: never) => Plan.Plan<unknown, unknown>> = {
    "/plan": (value) => value,
    "/plan/all/1": (value) => Plan.all([ok(1), value]),
    "/plan/of/0": (value) => Plan.quorum(1, { a: value }),
    "/plan/atomic": Plan.atomic,
    "/plan/settled": Plan.settled,
    "/plan/of": (value) => Plan.deadline(value, 10)
  }
  for (const [pointer, place] of Object.entries(places))
    it.effect(`is refused at ${pointer}`, () =>
      Effect.forEach(values, (value) =>
        Effect.map(faultsOf(place(wrong(value))), (faults) => {
          assert.lengthOf(faults, 1)
          assert.include(faults[0], `${pointer}: expected a plan, got `)
        })
      )
    )

  refuses({
    "a hole in an array": [
      () => Plan.all(new Array<Plan.Plan<number>>(2).fill(ok(1), 0, 1)),
      /^\/plan\/all\/1: expected a plan/
    ],
    "a name instead of a tool": [() => Plan.call(wrong("search"), {}), /^\/plan: Plan.call needs a tool, got "search"/]
  })
})

describe("a contract", () => {
  it("keeps its defaults if fields are undefined", () => {
    const fields = { repeat: undefined, commit: undefined, failure: undefined, interruption: undefined }
    assert.deepStrictEqual(Contract.make(wrong({ effect: "destructive", ...fields })), Contract.irreversible)
  })

  const acting = (fields: object) => () => ok(1, 0, wrong({ ...Contract.irreversible, ...fields }))
  refuses({
    "a missing contract": [() => callWith({ contract: undefined }), /contract must be .* got nothing/],
    "the name of a preset": [() => callWith({ contract: "readOnly" }), /contract must be .* got "readOnly"/],
    "repeat: false": [acting({ repeat: false }), /repeat must be "natural", "keyed" or "never", got false/],
    "compensate as text": [acting({ compensate: "custom" }), /compensate must be/],
    "a missing commit": [acting({ commit: undefined }), /commit must be/],
    "a missing failure": [acting({ failure: undefined }), /failure must be/]
  })
})

describe("a setting", () => {
  refuses({
    "a duration with an unknown unit": [() => ok(1), /^\/timeout: invalid duration/, { timeout: { ms: 5_000 } }],
    "a duration without a unit": [() => ok(1), /^\/timeout: invalid duration/, { timeout: {} }],
    "retry as an object": [() => callWith({ retry: { times: 2 } }), /^\/plan\/retry: retry must be/],
    "surplus: true": [() => Plan.quorum(1, [ok(1)], wrong({ surplus: true })), /^\/plan\/surplus: surplus must be/],
    "agree as text": [() => Plan.quorum(1, [ok(1)], wrong({ agree: "yes" })), /^\/plan\/agree: agree must be/],
    "approval: false": [() => ok(1), /^\/approval: approval must be/, { approval: false }],
    "a tool with approval: false": [() => callWith({ approval: false }), /^\/plan\/call: approval must be/],
    "a controller as the signal": [() => ok(1), /^\/signal: signal must be/, { signal: new AbortController() }]
  })

  it.effect("a duration may have getters for its units, as a Temporal.Duration has", () =>
    Effect.map(Fanout.run(ok(1), { timeout: Object.create({ seconds: 2 }) }), (value) => assert.strictEqual(value, 1))
  )

  it.effect("agree: false lets results differ, as in a plan document", () =>
    Effect.map(Fanout.run(Plan.quorum(2, [ok(1), ok(2)], wrong({ agree: false }))), (values) =>
      assert.deepStrictEqual(values, [1, 2])
    )
  )

  for (const [options, message] of [
    [{}, "id must be a string"],
    [{ id: "s", ifRunning: "waits" }, 'ifRunning must be "takeOver" or "wait"'],
    [{ id: "s", onInterrupt: "handover" }, 'onInterrupt must be "stop", "handOver" or a function']
  ] as const)
    it.effect(`of Session.run is checked: ${message}`, () =>
      Effect.map(Effect.flip(Effect.sandbox(Session.run(Effect.void, wrong(options)))), (cause) =>
        assert.include(Cause.pretty(cause), message)
      )
    )
})

// Vitest fails if a rejection is not handled
describe("an async function where Toolscope needs the answer at once", () => {
  refuses({
    cost: [() => callWith({ cost: rejects }), /cost of "tool": .*must not be async/],
    resource: [
      () => callWith({ contract: { ...reading, resource: rejects } }),
      /resource of "tool": .*must not be async/
    ]
  })

  it.effect("is not taken for an agreement", () =>
    Effect.map(faultsOf(Plan.quorum(2, [ok(1), ok(2)], { agree: rejects })), ([message]) =>
      assert.match(message!, /agree threw: .*must not be async/)
    )
  )

  it.effect("approves nothing", () =>
    Effect.map(faultsOf(ok(1), { approval: rejects }), ([message]) =>
      assert.match(message!, /^Suspended .*must not be async/)
    )
  )
})

describe("a schema that throws", () => {
  const throwing = (thrown: unknown) => () => {
    throw thrown
  }
  const filtered = Schema.Struct({}).check(Schema.makeFilter(throwing(new Error("a bug"))))
  const standard = { "~standard": { version: 1, vendor: "own", validate: throwing(undefined) } }
  refuses({
    "the parameters, with the error": [() => callWith({ parameters: filtered }), /cannot be applied: a bug$/],
    "the parameters, even if it throws undefined": [
      () => callWith({ parameters: standard }),
      /cannot be applied: undefined$/
    ]
  })
})
