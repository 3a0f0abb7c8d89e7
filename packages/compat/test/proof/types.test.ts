/**
 * The guard of the public types, tried on edited copies of the real declarations. `npm run check` runs it unedited.
 */
import { assert, it } from "@effect/vitest"
import { typeBreaks } from "../../src/types/breaks.ts"

/** `file` is a public module, or a whole package if it ends with a slash. */
type Edit = readonly [file: string, from: string | RegExp, to: string]

const breaksAfter = (edits: ReadonlyArray<Edit>): ReadonlyArray<string> => {
  const unused = new Set(edits)
  const breaks = typeBreaks("0.1.0", (file, text) =>
    edits
      .filter(([name]) => file.includes(`/packages/${name.replace("/", "/dist/")}${name.endsWith("/") ? "" : ".d.ts"}`))
      .reduce((before, edit) => {
        const after = before.replace(edit[1], edit[2])
        if (after !== before) unused.delete(edit)
        return after
      }, text)
  )
  assert.deepStrictEqual([...unused], [], "these edits no longer fit the declarations")
  return breaks
}

it("names each removal and each narrowing", () => {
  const cases: ReadonlyArray<readonly [Edit, string]> = [
    [["core/Plan", "export declare const quorum", "export declare const majority"], "quorum is no longer exported"],
    [["durable/", "readonly updatedAt: number;", ""], "StoredSession.updatedAt is gone"],
    [["durable/SqliteLog", "readonly maxBytes?: number;", ""], ".maxBytes is gone"],
    [["cluster/Server", "readonly host?: string;", "readonly host: string;"], ".host is no longer optional"],
    [["cluster/Runner", "readonly listen?:", "readonly zone: string; readonly listen?:"], ".zone is new and required"],
    [["durable/PostgresLog", "url: string | Redacted.Redacted", "url: Redacted.Redacted"], "make(url) was string |"],
    [["promise/", '"takeOver" | "wait"', '"takeOver"'], ".ifRunning was"],
    [["promise/", "(file?: string)", "(file: string)"], "openLog has a new required parameter"],
    [["promise/", "readonly attempt: number;", "readonly attempt?: number;"], ".attempt was number"],
    [["promise/", "atomic: <A, O>", "atomic: <A, O, P>"], "atomic takes other type arguments"],
    [["core/Log", "| Full |", "|"], "no longer includes Full"],
    [
      ["core/Log", "export interface Log {", "export interface Log { readonly close: () => void;"],
      ".close is new and required"
    ],
    [
      ["cluster/Runner", "Layer.Layer<Runner, RunnerError>", "Layer.Layer<Runner, RunnerError, Date>"],
      "now needs Date"
    ],
    [["promise/index", "export { runSession }", "export type { runSession }"], "runSession is no longer a value"],
    [["promise/", "readonly tools: ReadonlyArray<Tool>;", "readonly tools: Array<Tool>;"], ".tools was readonly"],
    [
      ["promise/", "readonly idempotencyKey: string;", "readonly idempotencyKey: string | number;"],
      ".idempotencyKey was string"
    ],
    [["promise/", "readonly call: string;", "readonly call: string | { readonly id: string };"], ".call was string"],
    [["promise/", "toModelOutput?: (result: any)", "toModelOutput?: (result: unknown)"], "(result) was any"],
    [
      [
        "promise/",
        "readonly progress: ReportProgress;",
        "readonly progress: (progress: { readonly done: number; readonly total?: number; readonly message?: string; readonly unit: string }) => void;"
      ],
      ".unit is new and required"
    ],
    [
      ["agent/ScriptedModel", "export interface ScriptedCall {", "$& readonly zone: string;"],
      "ScriptedCall.zone is new and required"
    ],
    [["promise/", "readonly retry?: number;", "readonly retry?: 1 | 2;"], ".retry was"],
    [
      ["core/Budget", "extends Format.Budget<Duration.Input> {", "$& readonly zone: string;"],
      "Budget.zone is new and required"
    ]
  ]
  const breaks = breaksAfter(cases.map(([edit]) => edit))
  const missed = cases.map(([, text]) => text).filter((text) => !breaks.some((each) => each.includes(text)))
  assert.deepStrictEqual(missed, [], breaks.join("\n"))
})

it("accepts additions", () => {
  const breaks = breaksAfter([
    ["core/Plan", /$/, "\nexport declare const race: () => void;"],
    ["durable/", "readonly updatedAt: number;", "$& readonly ticks: number;"],
    ["core/Tool", "readonly description: string;", "$& readonly title: string;"],
    ["core/Log", "| Full |", '| Full | { readonly _tag: "Late"; readonly message: string } |'],
    ["cluster/Server", "readonly port: number;", "readonly port?: number | string; readonly zone?: string;"],
    ["promise/", "(file?: string)", "(file?: string | URL, options?: object)"]
  ])
  assert.deepStrictEqual(breaks, [])
})
