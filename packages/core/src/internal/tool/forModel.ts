/**
 * The handler of a toolkit may say what a model reads in place of its value. That content cannot be computed from the
 * value later, so the log stores it with the end of the attempt. Under `once`, an adapter stores the output of its
 * framework in the same way.
 */
import { type Attachment, makeAttachment } from "../data/attachment.ts"

/** Texts and files, as JSON. `data` is base64 text, or an address if `isUrl` is set. Only an adapter reads an `output`. */
export type ForModel = ReadonlyArray<
  | { readonly type: "output"; readonly json: unknown }
  | { readonly type: "text"; readonly text: string }
  | { readonly type: "file"; readonly mediaType: string; readonly data: string; readonly isUrl?: true }
>

const instances = new WeakSet<object>()

/** Avoids `instanceof`, which would run the traps of a proxy that a handler has returned. */
export const isValueForModel = (u: unknown): u is ValueForModel => instances.has(u as object)

/** A handler returns this in place of its value. */
export class ValueForModel {
  readonly value: unknown
  readonly forModel: ForModel

  constructor(value: unknown, forModel: ForModel) {
    this.value = value
    this.forModel = forModel
    instances.add(this)
  }
}

/** The content that a model reads, keyed by the outcome object in a report. */
export const modelContentByOutcome: Attachment<object, ForModel> = makeAttachment()
