/**
 * The animals of the zoo: named examples of honest and hostile tool calls. Each has a behaviour, the tool that shows it, and a description in one
 * sentence.
 *
 * `refuse` fails with `Refused`, which means that nothing happened for every tool whose contract lists it, while `fail`
 * leaves that open.
 *
 * The tools differ in their contracts: `reads` only reads, `acts` is irreversible, `keyed` is safe to repeat under its key, `guarded` is never
 * interrupted, `marks` uses the gate, `books` also passes an undo to the gate, `undoable` has an undo and no gate, and `probed` has a gate, an undo
 * and a probe.
 */
import type { Behaviour, Script } from "./behaviour.ts"

/** The Effect tools of the zoo. */
type EffectToolName =
  "reads" | "acts" | "keyed" | "guarded" | "marks" | "marksGuarded" | "books" | "undoable" | "probed"

/** The name of any zoo tool. */
export type Keeper = EffectToolName | `${EffectToolName}Promise`

export interface Animal {
  /** The description, in one sentence. */
  readonly shows: string
  /** The zoo tool whose contract is honest for this behaviour. */
  readonly tool: Keeper
  readonly does: Script
  /** Settings of the call that the behaviour needs. */
  readonly timeout?: string
  readonly retry?: number
  /** Settings of the fan-out that the behaviour needs. */
  readonly drain?: string
  /** Set if the animal takes real time even under a virtual clock. */
  readonly realTime?: true
}

const animal = (
  tool: Keeper,
  shows: string,
  does: Script,
  settings: Omit<Animal, "tool" | "shows" | "does"> = {}
): Animal => ({
  tool,
  shows,
  does,
  ...settings
})

const afterShortDelay = { after: "20 millis" } as const
const ignoringStop = { deaf: true } as const
const commitAfterDelay = (next?: Behaviour["next"]): Behaviour => ({
  ...afterShortDelay,
  then: "commit",
  ...(next === undefined ? {} : { next })
})

/** Reaches the gate after a while, commits after another while, and then answers. */
const passGate = (
  does: Behaviour["does"] = { after: "20 millis", then: "commit" },
  next: Behaviour["next"] = { after: "20 millis", then: "answer" }
): Behaviour => ({ ...afterShortDelay, then: "gate", does, next })

/** Animals that exist both as an Effect and as a promise. */
export const animals = {
  // honest
  answers: animal("reads", "Answers after some time, as most tools do.", { ...afterShortDelay, then: "answer" }),
  answersAtOnce: animal("reads", "Answers in the same tick, before its siblings have started.", { then: "answer" }),
  refuses: animal("keyed", "Fails with an error that means that nothing happened: Failed, without an effect.", {
    ...afterShortDelay,
    then: "refuse"
  }),
  failsAtOnce: animal("reads", "Fails in the same tick, before its siblings have started.", { then: "fail" }),
  commits: animal("acts", "Changes something and answers: Succeeded, with a committed effect.", commitAfterDelay()),
  recovers: animal(
    "keyed",
    "Fails at the first attempt and answers at the second, under the same idempotency key.",
    { attempts: [{ ...afterShortDelay, then: "fail" }, commitAfterDelay()] },
    { retry: 1 }
  ),
  tidies: animal("reads", "Needs time to clean up: the call is over only afterwards.", {
    ...afterShortDelay,
    then: "answer",
    cleanup: { after: "10 millis", then: "end" }
  }),
  slowToStop: animal("reads", "Stops when asked, but slowly.", {
    after: "1 second",
    then: "answer",
    onStop: { after: "30 millis", then: "end" }
  }),

  // acted, then something went wrong
  commitsThenFails: animal(
    "acts",
    "Changes something, then fails with an error: Failed, with an unknown effect.",
    commitAfterDelay({ then: "fail" })
  ),
  commitsThenDies: animal(
    "acts",
    "Changes something, then dies: Unknown, never Failed.",
    commitAfterDelay({ then: "die" })
  ),
  commitsThenHangs: animal(
    "acts",
    "Changes something, then hangs until it is stopped: Unknown.",
    commitAfterDelay({ then: "never" })
  ),
  commitsAsItStops: animal("acts", "Changes something although it was told to stop: Unknown, never Cancelled.", {
    after: "1 second",
    then: "commit",
    onStop: { after: "5 millis", then: "commit" }
  }),
  failsAsItStops: animal(
    "reads",
    "Fails with its own error when it is told to stop: the report keeps it as afterStop.",
    {
      after: "1 second",
      then: "answer",
      onStop: { after: "5 millis", then: "fail" }
    }
  ),

  // at the gate
  marks: animal(
    "marks",
    "Has changed nothing if it is stopped before its gate, and has committed afterwards.",
    passGate()
  ),
  marksTwice: animal(
    "books",
    "Commits twice. Stopped in between, it has made the first change and never makes the second.",
    passGate(undefined, passGate())
  ),
  marksBeside: animal(
    "books",
    "Makes two commits at the same time: each has its own key, and the last is undone first.",
    {
      ...afterShortDelay,
      then: "beside",
      does: { then: "gate", does: { after: "30 millis", then: "commit" } },
      next: { then: "gate", does: { after: "10 millis", then: "commit" }, next: { after: "40 millis", then: "answer" } }
    }
  ),
  marksGuarded: animal(
    "marksGuarded",
    "Forbids interruption. Stopped before its gate, it continues, and its effect is refused there.",
    passGate()
  ),
  marksAgain: animal(
    "marks",
    "Commits and fails, then commits again at the second attempt, under the same key.",
    { attempts: [passGate(undefined, { then: "fail" }), passGate()] },
    { retry: 1 }
  ),
  refusesAtItsGate: animal(
    "marks",
    "Fails at the gate with an error that means that nothing happened: no effect.",
    passGate({ after: "20 millis", then: "refuse" })
  ),
  failsAtItsGate: animal(
    "marks",
    "Changes something at the gate, then fails there: Failed, with an unknown effect.",
    passGate({ after: "20 millis", then: "commit", next: { then: "fail" } })
  ),
  diesAtItsGate: animal(
    "marks",
    "Changes something at the gate, then dies there: Unknown.",
    passGate({ after: "20 millis", then: "commit", next: { then: "die" } })
  ),
  hangsAtItsGate: animal(
    "marks",
    "Changes something at the gate, then hangs there: left behind, with an unknown effect.",
    passGate({ after: "20 millis", then: "commit", next: { then: "never" } })
  ),
  hangsInTime: animal(
    "marks",
    "Hangs at the gate, but limits that with a timeout: the effect is in doubt, and the handler continues.",
    { ...passGate({ then: "never" }), timeout: "40 millis" }
  ),
  comesDeafToItsGate: animal("marks", "Ignores its stop and reaches the gate: refused.", {
    ...passGate(),
    after: "80 millis",
    ...ignoringStop
  }),
  comesTooLateToItsGate: animal(
    "marks",
    "Reaches the gate after it was left behind: refused, as a violation of its contract.",
    { ...passGate(), after: "4 seconds", ...ignoringStop }
  ),
  comesToItsGateAsItStops: animal("marks", "Reaches the gate while it stops: refused.", {
    after: "1 second",
    then: "answer",
    onStop: { after: "5 millis", then: "gate" }
  }),

  // in doubt, then probed
  isLookedUp: animal(
    "probed",
    "Changes something and fails, but its probe finds the change: committed.",
    passGate({ after: "20 millis", then: "commit", next: { then: "fail" } })
  ),
  isLookedUpInVain: animal("probed", "Fails at the gate, and so does its probe: unknown.", {
    ...passGate({ after: "20 millis", then: "commit", next: { then: "fail" } }),
    probe: { then: "fail" }
  }),
  isNotThere: animal(
    "probed",
    "Fails at the gate, and its probe finds no change: no effect.",
    passGate({ after: "20 millis", then: "fail" })
  ),
  hangsInItsProbe: animal("probed", "Fails at the gate, and its probe hangs: unknown, and left behind.", {
    ...passGate({ after: "20 millis", then: "fail" }),
    probe: { then: "never" }
  }),

  // undone
  isUndone: animal(
    "undoable",
    "May change something as soon as it starts, and is undone if that is not wanted.",
    commitAfterDelay()
  ),
  isUndoneInDoubt: animal("undoable", "Dies before it has changed anything: in doubt, so it is undone anyway.", {
    ...afterShortDelay,
    then: "die"
  }),
  takesTimeToUndo: animal("books", "Needs time for its undo: the fan-out waits.", {
    ...passGate(),
    undo: { after: "30 millis", then: "end" }
  }),
  failsToUndo: animal("books", "Fails to undo its change: compensationFailed, with the reason.", {
    ...passGate(),
    undo: { after: "10 millis", then: "fail" }
  }),
  diesInItsUndo: animal("books", "Dies in its undo: reported as an undo that failed.", {
    ...passGate(),
    undo: { after: "10 millis", then: "die" }
  }),
  hangsInItsUndo: animal("books", "Hangs in its undo: given up when the time limit ends.", {
    ...passGate(),
    undo: { then: "never" }
  }),
  isDeafInItsUndo: animal("books", "Cannot be interrupted in its undo, and ends too late: given up, and left behind.", {
    ...passGate(),
    undo: { after: "5 seconds", then: "deaf" }
  }),
  landsAfterItsUndo: animal("undoable", "Detaches a change that arrives after its undo: the ledger refuses it.", {
    ...afterShortDelay,
    then: "detach",
    for: "300 millis"
  }),

  // breaks its contract
  readsYetMarks: animal(
    "reads",
    "Claims to read only, but reaches the gate: refused, as a violation of its contract.",
    {
      ...passGate()
    }
  ),
  marksInItsCleanup: animal("marks", "Reaches the gate in a finalizer: refused, and reported beside its answer.", {
    ...afterShortDelay,
    then: "answer",
    cleanup: { then: "gate" }
  }),
  detachesItsGate: animal(
    "marks",
    "Detaches work that reaches the gate after the attempt has ended: refused, as a violation.",
    {
      ...afterShortDelay,
      then: "detach",
      does: { after: "100 millis", then: "gate" }
    }
  ),
  forgetsItsGate: animal("marks", "Answers without waiting for its effect at the gate: the attempt waits for it.", {
    ...afterShortDelay,
    then: "detach",
    does: { then: "gate", does: { after: "30 millis", then: "commit" } }
  }),

  // never ends
  never: animal("reads", "Never answers, but stops when asked.", { then: "never" }),
  deafNever: animal("reads", "Never answers and never stops: left behind.", { then: "never", ...ignoringStop }),
  uninterruptible: animal("acts", "Cannot be interrupted for a while: Toolscope waits, and keeps the answer.", {
    after: "100 millis",
    then: "commit",
    ...ignoringStop
  }),
  guarded: animal(
    "guarded",
    "Forbids interruption in its contract: Toolscope waits, and the answer survives the stop.",
    {
      after: "100 millis",
      then: "commit"
    }
  ),
  hangsInFinalizer: animal("reads", "Hangs in its finalizer when it is stopped: left behind.", {
    after: "1 second",
    then: "answer",
    onStop: { then: "never" }
  }),
  hangsInCleanup: animal("reads", "Answers, then hangs in its cleanup: left behind, but the answer is kept.", {
    ...afterShortDelay,
    then: "answer",
    cleanup: { then: "never" }
  }),
  diesInFinalizer: animal("reads", "Dies in its finalizer when it is stopped: reported as afterStop.", {
    after: "1 second",
    then: "answer",
    onStop: { then: "die" }
  }),
  diesInCleanup: animal("reads", "Answers, then dies in its cleanup: reported beside the answer.", {
    ...afterShortDelay,
    then: "answer",
    cleanup: { then: "die" }
  }),

  // gives no valid answer
  malformed: animal("reads", "Answers with a value that its schema forbids.", {
    ...afterShortDelay,
    then: "malformed"
  }),
  answersTwice: animal("reads", "Answers twice: the first answer counts.", { ...afterShortDelay, then: "twice" }),
  floods: animal("reads", "Answers with far too much data.", { ...afterShortDelay, then: "flood" }),
  throws: animal("acts", "Throws before it returns: Unknown, because it may have changed something.", {
    then: "throw"
  }),
  dies: animal("reads", "Dies with an error that it does not declare.", { ...afterShortDelay, then: "die" }),
  interruptsItself: animal("reads", "Interrupts itself although nobody stopped it: Failed, never Cancelled.", {
    ...afterShortDelay,
    then: "interrupt"
  }),
  answersAfterItsRetry: animal(
    "keyed",
    "Ignores the timeout of attempt 1 and answers during attempt 2: recorded as late, never used.",
    {
      attempts: [
        { after: "160 millis", then: "commit", ...ignoringStop },
        { after: "10 millis", then: "commit" }
      ]
    },
    { timeout: "15 millis", retry: 1, drain: "40 millis" }
  ),

  // promise tools only
  deafPromise: animal(
    "actsPromise",
    "Ignores its signal, changes something and answers: Toolscope waits up to the bound.",
    {
      after: "100 millis",
      then: "commit",
      ...ignoringStop
    }
  ),
  deafPromiseNever: animal("actsPromise", "Ignores its signal and never settles: left behind.", {
    then: "never",
    ...ignoringStop
  }),
  deafPromiseCommits: animal(
    "actsPromise",
    "Ignores its signal, changes something after it was left behind, and never settles.",
    {
      after: "5 seconds",
      then: "commit",
      next: { then: "never" },
      ...ignoringStop
    }
  ),
  abortable: animal("readsPromise", "Rejects with an AbortError when its signal aborts.", {
    after: "1 second",
    then: "answer"
  }),
  abortableAnswers: animal(
    "readsPromise",
    "Resolves with what it has when its signal aborts: Succeeded, but not used.",
    {
      after: "1 second",
      then: "answer",
      onStop: { after: "5 millis", then: "answer" }
    }
  ),
  abortShaped: animal(
    "readsPromise",
    "Rejects with an AbortError although nobody aborted it: Failed, never Cancelled.",
    {
      ...afterShortDelay,
      then: "interrupt"
    }
  ),
  throwsBeforeItsPromise: animal("actsPromise", "Throws before it returns a promise.", { then: "throw" }),
  promiseMarks: animal("marksPromise", "Waits for its commit at the gate, as an Effect does.", passGate()),
  promiseMarksTwice: animal(
    "booksPromise",
    "Commits twice. Stopped in between, the second commit rejects with the reason of the stop.",
    passGate(undefined, passGate())
  ),
  deafPromiseMarks: animal("marksPromise", "Ignores its signal and reaches the gate: refused.", {
    ...passGate(),
    after: "80 millis",
    ...ignoringStop
  }),
  deafPromiseMarksTooLate: animal(
    "marksPromise",
    "Ignores its signal and reaches the gate after it was left behind: refused, as a violation.",
    { ...passGate(), after: "4 seconds", ...ignoringStop }
  ),
  promiseHangsAtItsGate: animal(
    "marksPromise",
    "Starts a change at the gate that never settles: unknown, and left behind.",
    passGate({ after: "20 millis", then: "commit", next: { then: "never" } })
  ),
  promiseIsLookedUp: animal(
    "probedPromise",
    "Changes something and rejects, but its probe finds the change: committed.",
    passGate({ after: "20 millis", then: "commit", next: { then: "fail" } })
  ),
  promiseIsUndone: animal(
    "undoablePromise",
    "May change something as soon as it starts, and can be undone.",
    commitAfterDelay()
  ),
  promiseFailsToUndo: animal("booksPromise", "Rejects in its undo: compensationFailed, with the reason.", {
    ...passGate(),
    undo: { after: "10 millis", then: "fail" }
  }),
  promiseHangsInItsUndo: animal("booksPromise", "Never settles in its undo: given up, and left behind.", {
    ...passGate(),
    undo: { then: "never" }
  }),

  // beyond the control of any runtime
  detaches: animal("acts", "Detaches work that changes something after its answer: no runtime can prevent that.", {
    ...afterShortDelay,
    then: "detach",
    for: "100 millis"
  }),
  confirmsItsStop: animal(
    "acts",
    "Ends at once when it is stopped, while its server goes on and changes something: Unknown, never Cancelled.",
    { then: "detach", for: "100 millis", next: { after: "100 millis", then: "answer" } }
  ),
  blocks: animal(
    "reads",
    "Blocks the event loop: nothing else runs, and no time limit works. Isolate such a tool.",
    { ...afterShortDelay, then: "block", for: "50 millis" },
    { realTime: true }
  )
} as const satisfies { readonly [name: string]: Animal }
