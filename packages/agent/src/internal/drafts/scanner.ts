/**
 * `Scanner` builds the tree of a JSON text that arrives in pieces. The streaming parsers that we tried round long integers, and show half
 * a number or half an emoji.
 *
 * - **Only growth.** Strings and containers grow. A number or a keyword appears when the character after it has arrived.
 * - **No verdict.** It stops at what it cannot read, and overlooks misplaced commas. The loop judges the whole answer.
 */
import { ExactJson } from "@toolscope/core"
import { maxDepth } from "../provider/answer.ts"

export interface Container {
  readonly kind: "array" | "object"
  readonly children: Map<string, Node>
  isWhole: boolean
}

interface Text {
  readonly kind: "string"
  value: string
  isWhole: boolean
}

export type Node = Container | Text | { readonly kind: "atom"; readonly value: unknown; readonly isWhole: true }

export const toJson = (node: Node): unknown => {
  if ("value" in node) return node.value
  const entries = Array.from(node.children, ([key, child]) => [key, toJson(child)] as const)
  return node.kind === "array" ? entries.map(([, value]) => value) : Object.fromEntries(entries)
}

const inString = /"|[^"\\]+|\\u[\da-fA-F]{4}|\\[^u]/y
const outside = /[\s,:]+|["{}[\]]|[\w.+-]+(?=[^\w.+-])/y

/** A longer rest is no start of a number or an escape. */
const maxRest = 400

export class Scanner {
  root: Node | undefined
  /** From the outside in. */
  readonly open: Array<Container> = []
  private rest = ""
  private key: Text | undefined
  private text: Text | undefined
  /** The first half of a surrogate pair. */
  private half = ""

  /** Throws a `SyntaxError` at text that no JSON begins with. */
  write(piece: string): void {
    const input = this.rest + piece
    let at = 0
    while (this.root?.isWhole !== true) {
      const pattern = this.text === undefined ? outside : inString
      pattern.lastIndex = at
      const token = pattern.exec(input)?.[0]
      if (token === undefined) {
        this.rest = input.slice(at)
        if (this.rest.length > maxRest) throw new SyntaxError("no token")
        return
      }
      at += token.length
      if (this.text === undefined) this.readToken(token)
      else this.readText(this.text, token)
    }
  }

  private readText(text: Text, token: string): void {
    text.isWhole = token === '"'
    const added = this.half + (text.isWhole ? "" : (JSON.parse(`"${token}"`) as string))
    this.half = !text.isWhole && /[\ud800-\udbff]/.test(added.slice(-1)) ? added.slice(-1) : ""
    text.value += added.slice(0, added.length - this.half.length)
    if (text.isWhole) this.text = undefined
  }

  private readToken(token: string): void {
    if (token === '"') {
      this.text = { kind: "string", value: "", isWhole: false }
      const isKey = this.open.at(-1)?.kind === "object" && this.key === undefined
      if (isKey) this.key = this.text
      else this.add(this.text)
    } else if (token === "{" || token === "[") {
      const container: Container = { kind: token === "[" ? "array" : "object", children: new Map(), isWhole: false }
      this.add(container)
      if (this.open.push(container) > maxDepth) throw new SyntaxError("too deep")
    } else if (token === "}" || token === "]") {
      const container = this.open.pop()
      if (container === undefined) throw new SyntaxError("nothing to close")
      container.isWhole = true
    } else if (/^[^\s,:]/.test(token))
      this.add({ kind: "atom", value: ExactJson.toJson(ExactJson.parse(token)), isWhole: true })
  }

  private add(node: Node): void {
    const parent = this.open.at(-1)
    this.root ??= node
    if (parent === undefined) return
    const key = parent.kind === "array" ? String(parent.children.size) : this.key?.value
    if (key === undefined) throw new SyntaxError("no key")
    parent.children.set(key, node)
    this.key = undefined
  }
}
