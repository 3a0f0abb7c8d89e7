/**
 * Every error of Toolscope says what went wrong, with the numbers, and what to do.
 */
import { assert, describe, it } from "@effect/vitest"
import { CallError, Log, QuestionError, type Quarantine, SessionError } from "@toolscope/core"

const cause = new Error("busy")
const violation = (rule: CallError.ContractViolation["rule"]) => new CallError.ContractViolation({ rule })

const ofCalls: ReadonlyArray<readonly [reason: CallError.Reason, message: string]> = [
  [new CallError.TimedOut({ millis: 20 }), "no answer within 20 ms"],
  [
    new CallError.MalformedResult({ issues: [{ pointer: "/n", message: "Expected number" }] }),
    "malformed result: /n: Expected number"
  ],
  [new CallError.Threw({ defect: cause }), "the handler threw: Error: busy"],
  [new CallError.Defect({ defect: cause }), "the handler died: Error: busy"],
  [new CallError.Rejected({ error: cause }), "rejected: Error: busy"],
  [new CallError.Interrupted(), "the handler interrupted itself"],
  [
    new CallError.RetryDied({ defect: "oops", error: cause }),
    "the retry schedule died: oops (the attempt had failed with: Error: busy)"
  ],
  [
    new CallError.JournalRefused({ cause: "disk full" }),
    "not started, because the journal refused the record: disk full"
  ],
  [
    new CallError.Overloaded({ waiting: 3 }),
    "permit queue is full (3 attempts waiting): start fewer calls, or raise limits.waiting"
  ],
  [
    new CallError.ProcessEnded(),
    "the process ended before the tool answered, and the contract forbids running it again: look at its effects"
  ],
  [new CallError.Denied({ expired: false, by: "Ada", why: "too expensive" }), "denied by Ada: too expensive"],
  [
    new CallError.NotRepeated({ key: "r/pay#0" }),
    "effect r/pay#0 may already have happened, and the contract forbids repeating it: look it up by its key"
  ],
  [new CallError.NotReached({ why: "the shop is closed" }), "not reached, nothing happened: the shop is closed"],
  [
    violation("readsOnly"),
    'the handler broke its contract: it committed an effect, but the contract says effect "none": correct the contract'
  ],
  [
    violation("commitsAtStart"),
    'the handler broke its contract: it committed an effect at the gate, but the contract says commit "atStart": set commit to "marked"'
  ],
  [
    violation("undoIsMissing"),
    'the handler broke its contract: the contract says compensate "atCommit", but this commit has no compensate: add one'
  ],
  [
    violation("hasEnded"),
    "the handler broke its contract: it committed or asked after its attempt had ended: wait for everything that the handler starts, and do neither in a finalizer"
  ],
  [
    violation("asks"),
    'the handler broke its contract: it asked a question, but may already have acted: set commit to "marked", or ask before the call'
  ],
  [
    violation("asksAtGate"),
    "the handler broke its contract: it asked a question inside the gate: ask before it commits"
  ],
  [
    violation("commitsAtGate"),
    "the handler broke its contract: it nested one commit inside another: finish the first commit before starting the second"
  ],
  [
    violation("anotherPath"),
    "the handler broke its contract: it took a different path on replay, so this commit would get another commit's result: if a lookup decides which commits run, wrap it in a step or a commit"
  ]
]

const leftBehind: Quarantine.LeftBehind = {
  id: "s.1/mail#1",
  runId: "s.1",
  call: "/mail",
  tool: "mail",
  attempt: 1,
  mayAct: true,
  since: 0
}
const ofSessions: ReadonlyArray<readonly [reason: SessionError.Reason, message: string]> = [
  [new SessionError.Busy({ runId: "s.1" }), "s.1 is still running: await drained, or replace it with replan"],
  [new SessionError.Stopping({ runId: "s.1" }), "s.1 is still stopping: await drained"],
  [
    new SessionError.InsideHandler(),
    "a handler cannot start a fan-out in an enclosing session: call Fanout.run inside the handler, or let the planner replan"
  ],
  [
    new SessionError.OutsideProgram({ session: "s" }),
    "session s was opened outside this program, so the log would not store its fan-outs: call Session.make inside the program, or use the session in a Session.step"
  ],
  [new SessionError.Closed(), "the session is closed: open a new one"],
  [new SessionError.Superseded({ by: "replan" }), "replaced by a later replan before it started"],
  [
    new SessionError.NotDrained({ leftBehind: [leftBehind] }),
    "s.1/mail#1 (mail) may still have side effects: await quarantine.awaitEmpty() or pass despite: [ids]"
  ],
  [
    new SessionError.LoopDetected({ calls: [{ id: "/a", tool: "search", times: 3, error: "Error: 503" }] }),
    "/a (search) failed 3 times in the same way (Error: 503): plan something else"
  ],
  [
    new SessionError.BudgetExceeded({ name: "calls", limit: 5, used: 5, asked: 1 }),
    "budget exceeded: 5 of 5 calls used, 1 more needed"
  ],
  [
    new SessionError.BudgetExceeded({ name: "wallClock", limit: 100, used: 100, asked: 0 }),
    "budget exceeded: the wall clock limit of 100 ms has passed"
  ]
]

const ofQuestions: ReadonlyArray<readonly [reason: QuestionError.Reason, message: string]> = [
  [new QuestionError.UnknownQuestion({ id: "r/?1", open: [] }), "unknown question r/?1: no question is open"],
  [
    new QuestionError.UnknownQuestion({ id: "r/?1", open: ["r/?0", "r/a?0"] }),
    "unknown question r/?1; open questions: r/?0, r/a?0"
  ],
  [
    new QuestionError.MalformedAnswer({ id: "r/?0", issues: [{ pointer: "", message: "Expected number" }] }),
    "malformed answer to r/?0: Expected number"
  ],
  [new QuestionError.AlreadyAnswered({ id: "r/?0", by: "Ada" }), "r/?0 was already answered by Ada"],
  [new QuestionError.Withdrawn({ id: "r/?0", why: "it expired" }), "r/?0 was withdrawn: it expired"]
]

const test = <Reason>(
  cases: ReadonlyArray<readonly [Reason, string]>,
  make: (reason: Reason) => { readonly message: string }
) => {
  for (const [reason, message] of cases) {
    it(message, () => {
      assert.strictEqual(make(reason).message, message)
    })
  }
}

describe("the message of a CallError", () => {
  test(ofCalls, (reason) => new CallError.CallError({ reason }))
})

describe("the message of a SessionError", () => {
  test(ofSessions, (reason) => new SessionError.SessionError({ reason }))
})

describe("the message of a QuestionError", () => {
  test(ofQuestions, (reason) => new QuestionError.QuestionError({ reason }))
})

it("a log that fails says what its database said", () => {
  const cause = new Error("Failed to prepare statement", { cause: new Error("no such column: owner") })
  assert.strictEqual(new Log.Unavailable({ cause }).message, "the log cannot be used: Error: no such column: owner")
})
