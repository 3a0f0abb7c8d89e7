/**
 * The handler of a toolkit may say what a model reads in place of its value. No function of the value can repeat that, so
 * the end of the attempt stores it.
 */

/** Texts and files, as JSON. `data` is base64 text, or an address if `isUrl` is set. */
export type ForModel = ReadonlyArray<
  | { readonly type: "text"; readonly text: string }
  | { readonly type: "file"; readonly mediaType: string; readonly data: string; readonly isUrl?: true }
>

/** A handler returns this in place of its value. */
export class ValueForModel {
  readonly value: unknown
  readonly forModel: ForModel

  constructor(value: unknown, forModel: ForModel) {
    this.value = value
    this.forModel = forModel
  }
}

/** By the outcome in a report. */
export const forModelOf: WeakMap<object, ForModel> = new WeakMap()
