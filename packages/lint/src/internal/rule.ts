/**
 * The shape of a rule. The audit runs rules directly, and ESLint through its plugin.
 */
import type { Severity } from "./result.ts"
import type { Node, Source } from "./source.ts"

export interface Problem {
  readonly node: Node
  /** One sentence that says what happens, and what to do. */
  readonly message: string
  /** A change that solves the problem, for an editor to offer. */
  readonly suggestion?: { readonly title: string; readonly edits: ReadonlyArray<Edit> }
}

export interface Edit {
  readonly range: readonly [start: number, end: number]
  readonly text: string
}

export interface Rule {
  readonly name: string
  readonly severity: Severity
  /** One sentence for lists of rules. */
  readonly about: string
  readonly find: (source: Source) => ReadonlyArray<Problem>
}

/** The address of a file in this package. A CommonJS bundle does not know where it came from. */
export const shipped = (path: string): string => URL.parse(`../../${path}`, import.meta.url)?.href ?? path

export const pageOf = (rule: string): string => shipped(`rules/${rule}.md`)
