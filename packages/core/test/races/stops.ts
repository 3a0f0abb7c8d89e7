import { plain, reads, type Scenarios } from "./scenarios.ts"

const answer = { call: "reads", params: { then: "answer" } }

export const stops: Scenarios = {
  "an answer that arrives after a timeout is journaled without the error of the timeout": {
    tools: { t: { contract: "readOnly", drives: "promise" } },
    plan: { toolscope: 1, plan: { call: "t", params: { then: "never", onStop: { then: "answer" } } } },
    schedule: plain
  },
  "the journal contains the error of an attempt that ignored its timeout, even if a retry follows": {
    tools: reads,
    plan: {
      toolscope: 1,
      plan: {
        call: "reads",
        params: { attempts: [{ after: 20, then: "fail", deaf: true }, { then: "answer" }] },
        timeout: 10,
        retry: 1
      }
    },
    schedule: plain
  },
  "a failed cleanup of an attempt is still reported when a retry follows": {
    tools: reads,
    plan: { toolscope: 1, plan: { call: "reads", params: { then: "refuse", cleanup: { then: "die" } }, retry: 1 } },
    schedule: plain
  },
  "an attempt that is stopped after its record but before its handler is reported as not started": {
    tools: reads,
    plan: {
      toolscope: 1,
      plan: {
        quorum: 1,
        of: [
          { id: "b", ...answer },
          { id: "c", ...answer }
        ]
      }
    },
    schedule: { order: "ranked", seed: 819880, yields: 30 }
  },
  "an attempt that is left behind after its record but before its handler is reported as not started": {
    tools: { ...reads, t: { contract: "readOnly", drives: "promise" } },
    plan: {
      toolscope: 1,
      plan: {
        quorum: 1,
        of: [
          { id: "a", call: "reads", params: { after: 10, then: "answer" } },
          { id: "b", call: "reads", params: { after: 10, then: "refuse" } },
          { id: "c", call: "t", params: { then: "answer" } }
        ]
      },
      drain: 0
    },
    interruption: { by: "interrupt", at: { step: 48 } },
    schedule: plain
  },
  "the report contains a late answer that arrives just before the report is made": {
    tools: reads,
    plan: {
      toolscope: 1,
      plan: {
        all: [
          { id: "a", call: "reads", params: { after: 10, then: "fail" } },
          { id: "b", call: "reads", params: { then: "malformed" } }
        ]
      },
      drain: 0
    },
    schedule: { order: "ranked", seed: 6, yields: 30, changes: 1 }
  },
  "the engine does not miss a bound that elapses just before it goes to sleep": {
    tools: {
      t: {
        contract: {
          effect: "destructive",
          repeat: "natural",
          failure: { Refused: "nothing", Broken: "maybe" },
          interruption: "never"
        }
      }
    },
    plan: {
      toolscope: 1,
      plan: {
        quorum: 2,
        of: [
          { id: "b", call: "t", params: { then: "commit", cleanup: { after: 10, then: "die" } } },
          { id: "c", call: "t", params: { after: 10, then: "commit" }, timeout: 10 }
        ]
      },
      drain: 0
    },
    schedule: { order: "ranked", seed: 13, yields: 30, changes: 1 }
  },
  "an exception in a handler is reported even if a stop arrives before its fiber has ended": {
    tools: { ...reads, t: { contract: { effect: "additive" }, drives: "promise" } },
    plan: {
      toolscope: 1,
      plan: {
        all: [
          {
            id: "a",
            quorum: 1,
            of: [
              { id: "a", call: "t", params: { after: 10, then: "refuse" } },
              { id: "b", call: "t", params: { after: 10, then: "commit" } }
            ]
          },
          { id: "b", call: "reads", params: { after: 10, then: "answer" }, timeout: 10 },
          {
            id: "c",
            quorum: 2,
            of: [
              { id: "a", call: "t", params: { after: 10, then: "commit" } },
              { id: "b", call: "t", params: { after: 10, then: "answer" } },
              { id: "c", call: "reads", params: { then: "throw" } }
            ]
          }
        ]
      }
    },
    interruption: { by: "interrupt", at: { step: 116 } },
    schedule: plain
  },
  "a call that had ended when a stop arrives between two starts keeps its verdict, and is not stopped": {
    tools: reads,
    plan: {
      toolscope: 1,
      plan: {
        all: [
          { id: "a", call: "reads", params: { after: 10, then: "die" } },
          { id: "b", call: "reads", params: { after: 10, then: "answer" }, timeout: 10 },
          {
            id: "c",
            all: [
              { id: "a", call: "reads", params: { then: "answer" } },
              { id: "b", call: "reads", params: { then: "refuse" } },
              { id: "c", call: "reads", params: { after: 10, then: "answer" } }
            ]
          }
        ]
      }
    },
    interruption: { by: "stop", at: { step: 116 } },
    schedule: { order: "any", seed: 484216, yields: 5, changes: 2 }
  },
  "a repetition that the gate refuses does not change the order of undos": {
    tools: {
      t0: {
        contract: {
          effect: "destructive",
          repeat: "keyed",
          failure: "maybe",
          interruption: "anywhere",
          commit: "marked",
          compensate: "custom"
        }
      },
      t1: {
        contract: {
          effect: "additive",
          repeat: "never",
          failure: "maybe",
          interruption: "beforeCommit",
          commit: "marked",
          compensate: "atCommit"
        },
        drives: "promise"
      }
    },
    plan: {
      toolscope: 1,
      plan: {
        atomic: {
          all: [
            { id: "a", call: "t1", params: { then: "throw" }, retry: 2 },
            {
              id: "c",
              call: "t0",
              params: {
                then: "gate",
                does: { after: 40, then: "commit" },
                next: { after: 50, then: "gate", next: { after: 40, then: "malformed" } },
                onStop: { then: "gate" }
              },
              retry: 1
            }
          ]
        }
      }
    },
    questions: { when: "wait", seed: 996588 },
    schedule: plain
  }
}
