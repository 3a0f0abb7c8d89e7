/**
 * The messages between a program and its host. The sandbox is a pure function from events to commands: the same events, in
 * the same order, give the same commands. A replay and the move to another worker both rely on that.
 */

/** The limits of a program. `CodeMode.Limits` describes each. */
export interface Limits {
  readonly time: number
  readonly memory: number
  readonly stack: number
  readonly source: number
  readonly output: number
  readonly logs: number
  readonly calls: number
}

export interface Program {
  /** See `guest/rules.ts`. */
  readonly version: number
  readonly source: string
  readonly limits: Limits
  /** The tools that the source may name. */
  readonly tools: ReadonlyArray<string>
  readonly startedAt: number
  readonly seed: number
}

/** The answer to the request `id`. `json` holds its value, or the fields of its error. */
export interface Event {
  readonly id: number
  readonly isOk: boolean
  readonly json: string
  /** The program's clock moves to this time, but never back. */
  readonly at: number
}

/** `block` is the id of an `atomic` block, or 0 for the program itself. */
export type Command =
  | {
      readonly op: "call"
      readonly id: number
      readonly block: number
      readonly line: number
      readonly tool: string
      readonly params: string
    }
  | { readonly op: "sleep"; readonly id: number; readonly millis: number }
  | { readonly op: "describe"; readonly id: number; readonly query: string }
  | { readonly op: "stop"; readonly id: number }
  | { readonly op: "open"; readonly id: number; readonly block: number }
  /** Ends a block. Only `undo` gets an answer, so a race is decided before a second block can keep its writes. */
  | { readonly op: "keep" | "undo"; readonly id: number }
  | { readonly op: "log"; readonly text: string }
  | { readonly op: "return"; readonly json: string }
  | { readonly op: "throw"; readonly line: number; readonly message: string }

/** Why a program has ended without a value. A `line` of 0 is unknown. */
export type Failure =
  | { readonly _tag: "Invalid" | "Threw"; readonly message: string; readonly line: number }
  | { readonly _tag: "UnknownTool"; readonly tool: string; readonly line: number }
  | { readonly _tag: "LimitExceeded"; readonly limit: keyof Limits }
  | { readonly _tag: "Unavailable"; readonly message: string }

/** The sandbox's reply to a batch of events. The sandbox takes events up to the first one that leads to a command other than `log`. */
export interface Reaction {
  readonly taken: number
  readonly commands: ReadonlyArray<Command>
  /** After a failure, the sandbox is gone. */
  readonly failure?: Failure
  /** The program has broken the parser, which all programs of its worker share. */
  readonly isWorkerSpent?: boolean
}

/** The guest sends only numbers and strings, so a program cannot forge a command by changing a prototype. */
export type Send = (op: Command["op"], id: number, block: number, number: number, name: string, text: string) => void
