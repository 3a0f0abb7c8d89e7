/**
 * Honest runs. Other files change their journals so that they break laws.
 */
import { Plan } from "@toolscope/core"
import * as Zoo from "@toolscope/testing/Zoo"
import { withoutLateRequests } from "../../../core/test/lateRequests.ts"
import { observe } from "../zooSupport.ts"

const reads = (behaviour: Zoo.Script) => Plan.call(Zoo.tools.reads, behaviour)
const animal = (name: keyof typeof Zoo.animals) => Zoo.call(Zoo.animals[name])

/** All essential calls succeed. One call retries, one is late, one is left behind, and an advisory exceeds its grace. */
const succeeds = () =>
  observe(
    Plan.all({
      some: Plan.quorum(2, {
        x: animal("commits"),
        y: reads({ after: 15, then: "answer" }),
        z: animal("slowToStop"),
        w: reads({ after: 5, then: "fail" })
      }),
      retried: animal("recovers"),
      late: animal("answersAfterItsRetry"),
      whatever: Plan.settled(animal("dies")),
      race: Plan.firstSuccess({ a: reads({ after: 8, then: "fail" }), b: reads({ after: 12, then: "answer" }) }),
      author: Plan.advisory(animal("never"), { grace: 20 })
    }),
    { concurrency: 20 }
  )

/** One call fails. The others stop in different ways, one is left behind, and some never start. */
const fails = () =>
  observe(
    Plan.all({
      bad: reads({ after: 30, then: "fail" }),
      deaf: animal("deafNever"),
      acts: animal("commitsAsItStops"),
      tells: Plan.advisory(reads({ after: 3, then: "fail", cleanup: { then: "die" } })),
      wrong: animal("failsAsItStops"),
      queued: animal("answers"),
      unused: Plan.quorum(1, { a: animal("answers"), b: animal("never") })
    }),
    { concurrency: 4 }
  )

/** Everything is stopped from above after one call has answered. */
const stopped = () =>
  observe(
    Plan.all({ done: reads({ after: 10, then: "answer" }), p: animal("deafPromise"), n: animal("never") }),
    {},
    30
  )

/** A deadline elapses. */
const late = () =>
  observe(
    Plan.all({ q: Plan.deadline(Plan.quorum(1, { a: animal("never"), b: reads({ after: 5, then: "fail" }) }), 25) })
  )

/** Effects at the gate: committed, in doubt and probed, refused, repeated, and stopped before, in and after the gate. */
const passes = () =>
  observe(
    Plan.all({
      bad: reads({ after: 50, then: "fail" }),
      done: animal("marks"),
      twice: animal("marksTwice"),
      again: Plan.settled(animal("marksAgain")),
      refused: Plan.settled(animal("refusesAtItsGate")),
      found: Plan.settled(animal("isLookedUp")),
      absent: Plan.settled(animal("isNotThere")),
      late: animal("comesDeafToItsGate"),
      stopped: animal("comesToItsGateAsItStops"),
      wrong: Plan.advisory(animal("readsYetMarks")),
      hangs: animal("hangsAtItsGate")
    }),
    { concurrency: 20 }
  )

/** A probe's "no" counts only once the write can no longer land. */
const delays = () => observe(Plan.all({ absent: Plan.settled(animal("isNotThere")) }))

/** Effects in a discarded scope are undone in every possible way. All others stay. */
const undoes = () =>
  observe(
    Plan.all({
      trip: Plan.settled(
        Plan.atomic(
          Plan.all({
            flight: animal("marksTwice"),
            hotel: animal("isUndone"),
            car: animal("failsToUndo"),
            bus: animal("takesTimeToUndo"),
            doubt: Plan.settled(animal("isUndoneInDoubt")),
            bad: reads({ after: 90, then: "fail" })
          })
        )
      ),
      race: Plan.firstSuccess(
        {
          lost: Plan.all({ a: animal("isUndone"), bad: reads({ after: 30, then: "fail" }) }),
          won: Plan.call(Zoo.tools.undoable, { after: 20, then: "commit" })
        },
        { stagger: "infinity" }
      ),
      some: Plan.quorum(
        1,
        { x: Plan.all({ x: animal("isUndone"), slow: animal("slowToStop") }), y: reads({ after: 40, then: "answer" }) },
        { surplus: "undo" }
      ),
      kept: animal("marks"),
      again: animal("marksAgain")
    }),
    { concurrency: 20 }
  )

/** One undo ignores its cancel signal and is left behind, and another never starts. An attempt is left behind, and undone once it has ended. */
const leaves = () =>
  observe(
    Plan.atomic(
      Plan.all({
        first: animal("isUndone"),
        second: animal("isDeafInItsUndo"),
        third: Plan.call(Zoo.tools.undoable, { after: 300, then: "commit", deaf: true }),
        bad: reads({ after: 70, then: "fail" })
      })
    ),
    { concurrency: 20 }
  )

/** `agree` throws, so its quorum fails although a further call could still agree. */
const throws = (need: number) => () =>
  observe(
    Plan.quorum(
      need,
      {
        a: reads({ after: 5, then: "answer" }),
        b: reads({ after: 10, then: "answer" }),
        c: animal("never"),
        d: animal("never")
      },
      {
        agree: () => {
          throw new Error("a bug")
        }
      }
    )
  )

export const bases = {
  succeeds,
  fails,
  stopped,
  late,
  // the stop would otherwise end the wait for the probe's "no", and leave `/absent` in doubt
  passes: () => withoutLateRequests(passes()),
  delays,
  undoes,
  leaves,
  twoMustAgree: throws(2),
  threeMustAgree: throws(3)
}
