/**
 * Wraps each rule for ESLint. Works with its own parser and with that of typescript-eslint.
 */
import type { TSESTree } from "@typescript-eslint/types"
import { pageOf, type Rule } from "./rule.ts"
import { rules } from "./rules/all.ts"
import { type Node, sourceOf } from "./source.ts"

/** The part of ESLint's context that we use. Declared here, so that our types do not depend on its version. */
interface Context {
  readonly sourceCode: { readonly ast: unknown; readonly text: string }
  readonly report: (problem: any) => void
}

interface Fixer {
  readonly replaceTextRange: (range: [number, number], text: string) => unknown
}

interface EslintRule {
  readonly meta: {
    readonly type: "problem"
    readonly hasSuggestions: true
    readonly schema: []
    readonly docs: { readonly description: string; readonly url: string }
  }
  readonly create: (context: any) => { readonly [event: string]: () => void }
}

const wrap = ({ about, find, name }: Rule): EslintRule => ({
  meta: { type: "problem", hasSuggestions: true, schema: [], docs: { description: about, url: pageOf(name) } },
  create: (context: Context) => ({
    "Program:exit": () => {
      const { ast, text } = context.sourceCode
      for (const { message, node, suggestion } of find(sourceOf(ast as TSESTree.Program, text))) {
        context.report({
          loc: locationOf(node),
          message,
          suggest: suggestion === undefined ? [] : [suggest(suggestion)]
        })
      }
    }
  })
})

const locationOf = ({ loc }: Node) => loc

const suggest = ({ edits, title }: NonNullable<ReturnType<Rule["find"]>[number]["suggestion"]>) => ({
  desc: title,
  fix: (fixer: Fixer) => edits.map(({ range: [start, end], text }) => fixer.replaceTextRange([start, end], text))
})

interface Config {
  readonly name: string
  readonly plugins: { readonly toolscope: { readonly rules: { readonly [name: string]: EslintRule } } }
  readonly rules: { readonly [name: string]: "error" | "warn" }
}

const meta = { name: "@toolscope/lint", version: "0.15.0" }
const wrapped = Object.fromEntries(rules.map((rule) => [rule.name, wrap(rule)]))
const recommended: Config = {
  name: "toolscope/recommended",
  plugins: { toolscope: { rules: wrapped } },
  rules: Object.fromEntries(
    rules.map(({ name, severity }) => [`toolscope/${name}`, severity === "error" ? "error" : "warn"])
  )
}

/** @category Audit */
export const plugin = { meta, rules: wrapped, configs: { recommended } }
