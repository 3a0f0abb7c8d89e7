/**
 * Makes text from models, tools and servers safe to show to a person.
 *
 * Both functions act on the same **invisible characters**:
 *
 * - control characters, except tab and newline
 * - everything that Unicode lets a font omit: zero-width characters, marks that change the direction of writing, tag
 *   characters, fillers and variation selectors
 * - line and paragraph separators, annotation marks and lone surrogates
 *
 * An invisible character stays where it is part of the spelling: in an emoji, or in a word of a script that needs it.
 *
 * @category Helpers
 * @since 0.1.0
 */

const invisible =
  /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u2028\u2029\ufff9-\ufffb\ufffe\uffff\p{Default_Ignorable_Code_Point}\p{Surrogate}]/u

/** Each rule allows one invisible character after a visible one, so that a run of them cannot hide a message. */
const spellings = [
  // joins two emoji, as in "woman astronaut"
  /(?<=\p{Extended_Pictographic}[\ufe0f\p{Emoji_Modifier}]?)\u200d(?=\p{Extended_Pictographic})/u,
  // draws a symbol as an emoji or as text; makes a keycap
  /(?<=\p{Extended_Pictographic})[\ufe0e\ufe0f]|(?<=[#*0-9])\ufe0f(?=\u20e3)/u,
  // joins or separates letters, as in Persian and Sinhala. In the excluded scripts it only makes two names look the same.
  /(?<=[\p{L}\p{M}])(?<![\p{sc=Latin}\p{sc=Greek}\p{sc=Cyrillic}\p{sc=Han}\p{sc=Common}\p{sc=Inherited}\p{DI}])[\u200c\u200d]/u,
  // selects the shape of an ideograph, as in Japanese names
  /(?<=\p{Ideographic})[\ufe00-\ufe02\u{e0100}-\u{e01ef}]/u,
  // selects the shape of a Mongolian letter
  /(?<=[\u1820-\u18aa])[\u180b-\u180f]/u,
  // the flags of England, Scotland and Wales are the only emoji that are written with tag characters
  /(?<=\u{1f3f4})\u{e0067}\u{e0062}(?:\u{e0065}\u{e006e}\u{e0067}|\u{e0073}\u{e0063}\u{e0074}|\u{e0077}\u{e006c}\u{e0073})\u{e007f}/u
]

const pattern = new RegExp(`(?=${invisible.source})(?:(${spellings.map(({ source }) => source).join("|")})|.)`, "gsu")

const replace = (text: string, by: (char: string) => string): string =>
  text.replace(pattern, (char: string, spelling: string | undefined) => spelling ?? by(char))

const codeOf = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`

/**
 * Writes each invisible character as its code, such as `\u200b`.
 *
 * The codes are those of JSON, so a character above U+FFFF becomes two codes, and the output of `JSON.stringify` keeps
 * its meaning. To put the text into a page, escape it for HTML as well.
 *
 * @example
 * ```ts
 * import { escape } from "@toolscope/support/text"
 *
 * console.log(escape("pay\u200bpal")) // => pay\u200bpal
 * ```
 *
 * @category Text
 * @since 0.1.0
 */
export const escape = (text: string): string => replace(text, (char) => char.split("").map(codeOf).join(""))

/**
 * Removes the invisible characters. Use {@link escape} where a person decides about the text, because the original
 * still contains them.
 *
 * @example
 * ```ts
 * import { strip } from "@toolscope/support/text"
 *
 * console.log(strip("pay\u200bpal").length) // => 6
 * ```
 *
 * @category Text
 * @since 0.1.0
 */
export const strip = (text: string): string => replace(text, () => "")
