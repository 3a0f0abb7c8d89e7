/**
 * Users copy examples, and a payment whose order is free text pays for both "1042" and "#1042".
 */
import { assert, it } from "@effect/vitest"
import { globSync, readFileSync } from "node:fs"
import { comments, pages, root, withFrameworks } from "./programs.ts"

const filesIn = (page: string): ReadonlyArray<string> =>
  readFileSync(root + page, "utf8").match(/^```(?:tsx|ts .+)\n[^]*?^```/gm) ?? []

/** Blocks that are files of one application. */
const applications = globSync("docs/*.md", { cwd: root }).map((name) => ({
  name,
  code: filesIn(name).join("\n")
}))

const identities = /\bonce\(\s*\[([^\]]*)\]|\bidentity: \[([^\]]*)\][^}]*\bonce: true/g
/** A pattern, or a type whose values have one spelling. */
const strict = /\b(?:isPattern|isUUID|Schema\.(?:Int|Literals?)|z\.(?:int|enum|literal|uuid))\b|\.(?:regex|int)\(/

/** The schemas that the code gives to a field or a constant of this name, directly or through a constant. */
const schemasOf = (name: string, code: string): ReadonlyArray<string> =>
  [...code.matchAll(new RegExp(`\\b${name}(?::| =) ([^,\\n]*)`, "g"))].flatMap(([, value]) => {
    if (/^(?:Schema|z)\./.test(value!)) return [value!]
    const constant = /^\w+(?= }|$)/.exec(value!)?.[0]
    return constant === undefined || constant === name ? [] : schemasOf(constant, code)
  })

const fieldsOf = (code: string): ReadonlyArray<string> =>
  [...code.matchAll(identities)].flatMap(([, ofOnce, ofObject]) => (ofOnce ?? ofObject)!.match(/\w+/g) ?? [])

const looseFieldsOf = (code: string): ReadonlyArray<string> =>
  fieldsOf(code).filter((field) => {
    const withoutResults = code.replaceAll(/^ *success: .*/gm, "")
    const schemas = schemasOf(field, withoutResults)
    return schemas.length === 0 || !schemas.every((schema) => strict.test(schema))
  })

it("every example with Contract.once allows one spelling of its identity", () => {
  const examples = [...pages, ...comments, ...withFrameworks, ...applications].filter(
    ({ code }) => fieldsOf(code).length > 0
  )
  assert.isAbove(examples.length, 10)
  assert.deepStrictEqual(
    examples.flatMap(({ code, name }) => looseFieldsOf(code).map((field) => `${name}: ${field}`)),
    []
  )
})

it("a pattern on another field does not count", () => {
  const code = 'const Id = z.string()\nz.object({ order: Id, card: z.string().regex(/x/) }), once(["order", "card"])'
  assert.deepStrictEqual(looseFieldsOf(code), ["order"])
})
