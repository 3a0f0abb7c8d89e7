/**
 * Turns the bytes of a command into plain text, even if a character or an escape sequence comes in two chunks.
 */
import { withoutControls, withoutEscapes } from "@toolscope/core/internal/shared/tools"
import { StringDecoder } from "node:string_decoder"

// oxlint-disable-next-line no-control-regex -- escape sequences begin with one
const unfinished = /\u001b(?:\[[0-?]{0,40}|\][^\u0007\u001b\n]{0,500}\u001b?|[ -/]{1,2})?$/
const longestUnfinished = 510

export class Decoder {
  private readonly utf8 = new StringDecoder("utf8")
  private held = ""

  write(chunk: Uint8Array): string {
    const text = withoutEscapes(this.held + this.utf8.write(chunk))
    this.held = unfinished.exec(text.slice(-longestUnfinished))?.[0] ?? ""
    return withoutControls(text.slice(0, text.length - this.held.length))
  }

  end(): string {
    return withoutControls(this.held + this.utf8.end())
  }
}
