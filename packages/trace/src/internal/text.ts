/**
 * Text of tools, plans and servers is hostile: it may contain markup, control characters, and marks that turn the
 * direction of text. We show what is there, and nothing takes effect. Joiners stay inside of words and emoji, which need them.
 */
import * as Text from "@toolscope/support/text"

const entities: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&quot;",
  "'": "&#39;"
}

/** Shortens a text to `max` characters, and puts it on one line. Control characters appear as codes such as `\u001b`. */
export const plain = (text: string, max = 300): string => {
  // a tool may answer with a megabyte
  const short = text.length > max * 2 ? text.slice(0, max * 2) : text
  const line = Text.escape(short.replace(/\s+/g, " ").trim())
  const chars = Array.from(line)
  return chars.length <= max && short === text ? line : `${chars.slice(0, max - 1).join("")}…`
}

/** Makes a text harmless in HTML and SVG, also inside of quotes. */
export const escape = (text: string): string => text.replace(/[&<>"']/g, (char) => entities[char]!)

/** The text as it may appear in a document. */
export const safe = (text: string, max?: number): string => escape(plain(text, max))

/** The width of a text in a sans-serif font, in units of its size. A picture cannot measure text. */
const widthOf = (text: string): number => {
  let width = 0
  for (const char of text)
    width += /[iljtfrI.,:;'|!()[\] /-]/.test(char)
      ? 0.33
      : /[mwMW@%…<>=+~]/.test(char)
        ? 0.88
        : char > "\u2e80"
          ? 1.05
          : /\p{Lu}/u.test(char)
            ? 0.7
            : 0.58
  return width
}

/** Shortens a text so that it fits. */
export const fit = (text: string, pixels: number, size = 12): string => {
  const chars = Array.from(plain(text))
  if (widthOf(chars.join("")) * size <= pixels) return chars.join("")
  while (chars.length > 1 && widthOf(`${chars.join("")}…`) * size > pixels) chars.pop()
  return `${chars.join("").trimEnd()}…`
}

export const pixelsOf = (text: string, size = 12): number => widthOf(text) * size

/** `52 ms`, `1.2 s`, `3 min 5 s`, `2 h 10 min`, `3 d 4 h`. */
export const duration = (millis: number): string => {
  const rounded = Math.round(millis)
  if (rounded < 1_000) return `${rounded} ms`
  if (rounded < 60_000) return `${Number((rounded / 1_000).toFixed(rounded < 10_000 ? 2 : 1))} s`
  const [size, unit, below, belowUnit] =
    rounded < 3_599_500
      ? ([60_000, "min", 1_000, "s"] as const)
      : rounded < 86_370_000
        ? ([3_600_000, "h", 60_000, "min"] as const)
        : ([86_400_000, "d", 3_600_000, "h"] as const)
  const whole = Math.round(rounded / below) * below
  const rest = (whole % size) / below
  return `${Math.floor(whole / size)} ${unit}${rest === 0 ? "" : ` ${rest} ${belowUnit}`}`
}

/** `1 call`, `2,000 calls`. */
export const amount = (n: number, thing: string): string => `${grouped(n)} ${thing}${n === 1 ? "" : "s"}`

/** With a comma between thousands, wherever this runs. */
export const grouped = (n: number): string => String(n).replace(/(?<!\.\d*)\B(?=(\d{3})+(\.|$))/g, ",")
