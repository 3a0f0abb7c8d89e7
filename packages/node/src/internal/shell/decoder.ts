/**
 * Turns the bytes of a command into plain text, even if a character or an escape sequence comes in two chunks.
 */
/* oxlint-disable no-control-regex -- they are what this file removes */
import { StringDecoder } from "node:string_decoder"

const escapes = /\u001b(?:\[[0-?]*[ -/]*[@-~]|\][^\u0007\u001b\n]*(?:\u0007|\u001b\\)|[ -/]*[0-Z\\^-~])/g
const unfinished = /\u001b(?:\[[0-?]{0,40}|\][^\u0007\u001b\n]{0,500}\u001b?|[ -/]{1,2})?$/
const longestUnfinished = 510
/** No log or page can be trusted with these. Tabs and both line ends stay. */
const controls = /[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f-\u009f]+/g

export class Decoder {
  private readonly utf8 = new StringDecoder("utf8")
  private held = ""

  write(chunk: Uint8Array): string {
    const text = (this.held + this.utf8.write(chunk)).replace(escapes, "")
    this.held = unfinished.exec(text.slice(-longestUnfinished))?.[0] ?? ""
    return text.slice(0, text.length - this.held.length).replace(controls, "\ufffd")
  }

  end(): string {
    return (this.held + this.utf8.end()).replace(controls, "\ufffd")
  }
}
