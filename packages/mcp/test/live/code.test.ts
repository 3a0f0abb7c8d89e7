/**
 * The gateway in code mode: what a host lists, and what its model reads of a program.
 */
import { assert, expect, it } from "@effect/vitest"
import { CodeMode } from "@toolscope/code"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import { office, programs } from "../../../code/test/office.ts"
import { changing, connect, textOf } from "../gateway/host.ts"

const code = CodeMode.tool
const said = (result: Parameters<typeof textOf>[0]) => textOf(result).replaceAll(/[\w.~/-]+#0/g, "KEY")

it.live("lists only run_code, with the types of the tools that the servers have now", () =>
  Effect.gen(function* () {
    const { servers, set } = yield* changing(() => Effect.void)
    const { call, host, list } = yield* connect([], { code, servers })
    const [before, ...others] = yield* list
    assert.deepStrictEqual([before!.name, others, before!.annotations?.readOnlyHint], ["run_code", [], true])
    yield* set(office())
    assert.strictEqual(textOf(yield* call("run_code", { code: "return tools.find()" })), '{"value":"ada"}')
    const [after] = yield* list
    assert.include(after!.description, "mail(p: { to: string })")
    assert.isFalse(after!.annotations?.readOnlyHint)
    for (const name of ["find", "fanout"])
      yield* Effect.promise(() => expect(host.callTool({ name })).rejects.toThrow("unknown tool"))
  })
)

it.live("tells each call that failed or changed something once", () =>
  Effect.gen(function* () {
    const hangs = Deferred.makeUnsafe<void>()
    const tools = office(() => Deferred.doneUnsafe(hangs, Effect.void))
    const { call, gateway } = yield* connect(tools, { code })
    expect(said(yield* call("run_code", { code: programs.succeeds }))).toMatchInlineSnapshot(
      `"{"value":1,"logs":["found ada"],"calls":[{"line":3,"tool":"mail","params":"{\\"to\\":\\"ada\\"}","outcome":"Succeeded","changes":"remain"},{"line":4,"tool":"pay","params":"{\\"to\\":\\"ada\\"}","outcome":"Failed","message":"no answer. It may have happened. Check what happened, and tell the person","changes":"inDoubt","idempotencyKeys":["KEY"]}]}"`
    )
    expect(said(yield* call("run_code", { code: programs.fails }))).toMatchInlineSnapshot(`
      "run_code: failed: "line 5: Refused: pay: an equal call may already have happened: tell the person, and ask whether to make it a second time"
        - line 3, mail({"to":"ada"}): succeeded ("This is the second equal call"); its change remains; it returned "sent"
        - line 4, mail(): refused ("/to: Missing key")
        - line 5, pay({"to":"ada"}): refused ("an equal call may already have happened: tell the person, and ask whether to make it a second time")
        logs: ["found ada"]"
    `)
    yield* Effect.forkChild(Effect.andThen(Deferred.await(hangs), gateway.stop("SIGTERM")))
    expect(said(yield* call("run_code", { code: programs.hangs }))).toMatchInlineSnapshot(`
      "run_code: no result; stopped: "SIGTERM"
        - only read: find (line1)
        - mail (line3): succeeded; its change remains
        - hang (line4): stopped"
    `)
  })
)
