/** The frozen form of the request that opens a run. `ticks.ts` has the rules. */
export interface Opening {
  readonly plan: unknown
  readonly shown?: unknown
  readonly hidden?: ReadonlyArray<readonly [call: number, params: unknown]>
  readonly contracts: Record<string, Contract>
  readonly names: Record<string, string>
  readonly settings: Settings
  readonly approvals: ReadonlyArray<readonly [call: number, prompt: string]>
}

export interface Settings {
  readonly place: string
  readonly id: string
  readonly keys: string
  readonly questionIds: string
  readonly renewed?: Record<string, number>
  readonly repeats?: Record<string, Repeat>
  readonly rules?: 1 | 2 | 3 | 4
  readonly top: string
  readonly epoch?: number
  readonly session?: { readonly id: string; readonly epoch: number; readonly request?: number }
  readonly isStep?: true
  readonly isAtomic?: true
  readonly topic?: string
  readonly final?: {
    readonly places: ReadonlyArray<string>
    readonly changes: ReadonlyArray<{
      readonly call: string
      readonly key: string
      readonly runId: string
      readonly tool: string
    }>
  }
  readonly reach?: "same" | "otherServices" | "otherTools"
  readonly pause?: number
  readonly concurrency?: number
  readonly timeout?: number
  readonly drain?: number
  readonly undo?: number
  readonly budget?: ReadonlyArray<readonly [name: string, limit: number]>
  readonly budgetSince?: number
  readonly reserved?: ReadonlyArray<readonly [call: number, amounts: Amounts]>
  readonly approveFirst?: true
  readonly ruled?: Record<string, true>
  readonly isShared: boolean
  readonly lines?: ReadonlyArray<{
    readonly resource: string
    readonly readers: ReadonlyArray<number>
    readonly writers: ReadonlyArray<number>
  }>
}

export type Amounts = Record<string, number>

export interface Contract {
  readonly effect: "none" | "additive" | "mutating" | "destructive"
  readonly repeat?: "natural" | "keyed" | "never"
  readonly key?: string | false
  readonly commit?: "atStart" | "marked"
  readonly failure?: "nothing" | "maybe" | Record<string, "nothing" | "maybe">
  readonly interruption?: "anywhere" | "beforeCommit" | "never"
  readonly compensate?: "custom" | "atCommit"
  readonly probe?: "custom"
  readonly resource?: string
  readonly openWorld?: boolean
  readonly asserted: "operator" | "hint" | "default"
  readonly composite?: true
}

export interface Repeat {
  readonly then: "run" | "check" | "ask"
  readonly doubts: ReadonlyArray<Doubt>
  readonly heard: number
  readonly isAllowed?: true
  readonly keys?: Record<string, string>
  readonly since?: number
  readonly once?: {
    readonly mailbox: string
    readonly hasBorrowed?: true
    readonly isShared?: true
    readonly lender?: { readonly session: string; readonly call: string }
  }
  readonly of?: ReadonlyArray<string>
}

export interface Doubt {
  readonly kind: "doubt" | "happened" | "undo" | "unexplained" | "unseen"
  readonly session?: string
  readonly place: string
  readonly tool: string
  readonly key: string
  readonly restarts?: number
  readonly at: number
}
