/**
 * HTML in which text stays text. Only the literal parts of a template are markup: every string that is put into it is
 * escaped, and its invisible characters appear as codes. Put attributes in double quotes.
 */
import type { Json } from "@toolscope/core/Format"
import * as Text from "@toolscope/support/text"
import { escape, grouped } from "../text.ts"

export class Markup {
  readonly source: string

  constructor(source: string) {
    this.source = source
  }
}

export type Content = Markup | string | number | false | undefined | ReadonlyArray<Content>

const sourceOf = (content: Content): string => {
  if (content instanceof Markup) return content.source
  if (content === undefined || content === false) return ""
  return typeof content === "object" ? content.map(sourceOf).join("") : escape(Text.escape(String(content)))
}

/** A line break in a template only lays out the source, and is dropped together with its indentation. */
export const markup = (parts: TemplateStringsArray, ...contents: ReadonlyArray<Content>): Markup =>
  new Markup(parts.map((part, i) => part.replace(/\n */g, "") + sourceOf(contents[i])).join(""))

export const dateOf = (time: number): string => `${new Date(time).toISOString().slice(0, 19).replace("T", " ")} UTC`

/** The console's script turns this into the reader's time zone. */
export const timeOf = (time: number): Markup =>
  markup`<time datetime="${new Date(time).toISOString()}">${dateOf(time)}</time>`

/** Cuts a text, and says how much is missing. */
export const clipped = (text: string, max: number): string =>
  text.length <= max ? text : `${text.slice(0, max)}… (${grouped(text.length - max)} more characters)`

/** Parameters on one line: `order: 1042, amount: 89`. */
export const lineOf = (json: Json | undefined): string => {
  const textOf = (value: Json) => (typeof value === "string" ? value : JSON.stringify(value))
  if (json === undefined) return ""
  if (typeof json !== "object" || json === null || Array.isArray(json)) return textOf(json)
  return Object.entries(json)
    .map(([name, value]) => `${name}: ${textOf(value)}`)
    .join(", ")
}

const maxDepth = 4

const tree = (json: Json, depth: number): Markup => {
  if (typeof json === "string" && json !== "") return markup`<span class="text">${json}</span>`
  if (typeof json !== "object" || json === null || Object.keys(json).length === 0 || depth === maxDepth)
    return markup`<code>${JSON.stringify(json)}</code>`
  const fields = Object.entries(json).map(
    ([name, value]) =>
      markup`<dt>${Array.isArray(json) ? Number(name) + 1 : name}</dt><dd>${tree(value, depth + 1)}</dd>`
  )
  return markup`<dl>${fields}</dl>`
}

/** JSON as names and values. Above `max` characters it is cut, so pass none where a person decides about the value. */
export const valueOf = (json: Json, max = Infinity): Markup => {
  const text = typeof json === "string" ? json : JSON.stringify(json)
  return text.length > max ? markup`<span class="text">${clipped(text, max)}</span>` : tree(json, 0)
}

/** A list of the rows that have something to show. */
export const rowsOf = (rows: ReadonlyArray<readonly [name: Content, Content]>): Markup =>
  markup`<dl>${rows.map(([name, value]) => sourceOf(value) !== "" && markup`<dt>${name}</dt><dd>${value}</dd>`)}</dl>`
