/**
 * `Scanner` builds the tree of a JSON text that arrives in pieces. The streaming parsers that we tried round long integers, and show half
 * a number or half an emoji.
 *
 * - **Only growth.** Strings and containers grow. A number or a keyword appears when the character after it has arrived.
 * - **No verdict.** It stops at what it cannot read, and overlooks misplaced commas. The loop judges the whole answer.
 */
import * as ExactJson from "@toolscope/core/internal/shared/exactJson"
import { maxParamsDepth } from "../provider/answer.ts"

export interface Container {
  readonly kind: "array" | "object"
  readonly children: Map<string, Node>
  isWhole: boolean
}

interface StringNode {
  readonly kind: "string"
  value: string
  isWhole: boolean
}

export type Node = Container | StringNode | { readonly kind: "atom"; readonly value: unknown; readonly isWhole: true }

export const toJson = (node: Node): unknown => {
  if ("value" in node) return node.value
  const entries = Array.from(node.children, ([key, child]) => [key, toJson(child)] as const)
  return node.kind === "array" ? entries.map(([, value]) => value) : Object.fromEntries(entries)
}

const tokenInString = /"|[^"\\]+|\\u[\da-fA-F]{4}|\\[^u]/y
const tokenOutsideString = /[\s,:]+|["{}[\]]|[\w.+-]+(?=[^\w.+-])/y

/** Unread input that is longer than this cannot be the start of a number or an escape. */
const maxUnreadLength = 400

export class Scanner {
  root: Node | undefined
  /** From the outside in. */
  readonly openContainers: Array<Container> = []
  private unreadInput = ""
  /** The key of an object whose value has not begun. */
  private pendingKey: StringNode | undefined
  private openString: StringNode | undefined
  /** The first half of a surrogate pair, which is held back until the second arrives. */
  private highSurrogate = ""

  /** Throws a `SyntaxError` at text that no JSON begins with. */
  write(piece: string): void {
    const input = this.unreadInput + piece
    let offset = 0
    while (this.root?.isWhole !== true) {
      const pattern = this.openString === undefined ? tokenOutsideString : tokenInString
      pattern.lastIndex = offset
      const token = pattern.exec(input)?.[0]
      if (token === undefined) {
        this.unreadInput = input.slice(offset)
        if (this.unreadInput.length > maxUnreadLength) throw new SyntaxError("no token")
        return
      }
      offset += token.length
      if (this.openString === undefined) this.readToken(token)
      else this.readText(this.openString, token)
    }
  }

  private readText(text: StringNode, token: string): void {
    text.isWhole = token === '"'
    const added = this.highSurrogate + (text.isWhole ? "" : (JSON.parse(`"${token}"`) as string))
    this.highSurrogate = !text.isWhole && /[\ud800-\udbff]/.test(added.slice(-1)) ? added.slice(-1) : ""
    text.value += added.slice(0, added.length - this.highSurrogate.length)
    if (text.isWhole) this.openString = undefined
  }

  private readToken(token: string): void {
    if (token === '"') {
      this.openString = { kind: "string", value: "", isWhole: false }
      const isKey = this.openContainers.at(-1)?.kind === "object" && this.pendingKey === undefined
      if (isKey) this.pendingKey = this.openString
      else this.add(this.openString)
    } else if (token === "{" || token === "[") {
      const container: Container = { kind: token === "[" ? "array" : "object", children: new Map(), isWhole: false }
      this.add(container)
      if (this.openContainers.push(container) > maxParamsDepth) throw new SyntaxError("too deep")
    } else if (token === "}" || token === "]") {
      const container = this.openContainers.pop()
      if (container === undefined) throw new SyntaxError("nothing to close")
      container.isWhole = true
    } else if (/^[^\s,:]/.test(token))
      this.add({ kind: "atom", value: ExactJson.toJson(ExactJson.parse(token)), isWhole: true })
  }

  private add(node: Node): void {
    const parent = this.openContainers.at(-1)
    this.root ??= node
    if (parent === undefined) return
    const key = parent.kind === "array" ? String(parent.children.size) : this.pendingKey?.value
    if (key === undefined) throw new SyntaxError("no key")
    parent.children.set(key, node)
    this.pendingKey = undefined
  }
}
