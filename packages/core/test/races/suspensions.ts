import { plain, reads, type Scenarios } from "./scenarios.ts"

export const suspensions: Scenarios = {
  "firstSuccess continues if a handler that ran again has restored its lost undo": {
    tools: {
      ...reads,
      t0: { contract: { effect: "none" }, approval: "always" },
      t1: {
        contract: {
          effect: "mutating",
          repeat: "natural",
          failure: { Refused: "nothing", Broken: "maybe" },
          interruption: "beforeCommit",
          commit: "marked",
          compensate: "atCommit"
        }
      }
    },
    plan: {
      toolscope: 1,
      plan: {
        firstSuccess: [
          {
            id: "a",
            all: [
              { id: "b", call: "t0", params: { then: "answer" } },
              { id: "c", call: "t0", params: { then: "answer" } }
            ]
          },
          {
            id: "b",
            firstSuccess: [
              {
                id: "a",
                call: "t1",
                params: {
                  then: "gate",
                  next: {
                    times: 2,
                    then: "ask",
                    next: { then: "gate", does: { then: "commit", next: { then: "fail" } } }
                  }
                }
              },
              { id: "b", call: "reads", params: { then: "answer" } }
            ],
            stagger: "infinity"
          }
        ]
      }
    },
    questions: { when: "suspend", seed: 999984 },
    schedule: plain
  },
  "a late undo during a suspension does not change the report of its call": {
    tools: {
      ...reads,
      t1: {
        contract: {
          effect: "additive",
          repeat: "never",
          failure: "nothing",
          interruption: "anywhere",
          commit: "marked",
          compensate: "custom"
        }
      }
    },
    plan: {
      toolscope: 1,
      plan: {
        quorum: 1,
        of: [
          { id: "a", call: "reads", params: { then: "ask" } },
          {
            id: "c",
            atomic: {
              call: "t1",
              params: { then: "gate", does: { then: "commit", next: { then: "interrupt" } }, onStop: { then: "never" } }
            }
          }
        ]
      }
    },
    questions: { when: "suspend", seed: 12 },
    schedule: plain
  },
  "a session that continues in the same process undoes a call that was left behind only after it has ended": {
    tools: {
      ...reads,
      t0: {
        contract: {
          effect: "destructive",
          repeat: "never",
          failure: "maybe",
          interruption: "beforeCommit",
          probe: "custom",
          commit: "marked",
          compensate: "custom"
        },
        approval: "always"
      }
    },
    plan: {
      toolscope: 1,
      plan: {
        quorum: 2,
        of: [
          { id: "a", call: "reads", params: { then: "answer" } },
          {
            id: "b",
            all: [
              {
                id: "a",
                call: "t0",
                params: { then: "gate", does: { then: "commit", next: { after: 10, then: "refuse" } } }
              },
              {
                id: "c",
                call: "t0",
                params: { then: "gate", does: { then: "commit", next: { after: 4000, then: "fail" } } }
              }
            ]
          },
          { id: "c", call: "t0", params: { then: "answer" } }
        ],
        surplus: "undo"
      }
    },
    questions: { when: "suspend", seed: 760865 },
    schedule: plain
  },
  "a call that was left behind is undone once, however often its session continues": {
    questions: { when: "suspend", seed: 3 },
    plan: {
      toolscope: 1,
      plan: {
        quorum: 1,
        of: [
          { id: "a", call: "t0", params: { times: 2, then: "ask" } },
          {
            id: "b",
            atomic: { call: "t2", params: { then: "gate", does: { then: "die" }, cleanup: { after: 50, then: "die" } } }
          }
        ]
      },
      drain: 15
    },
    schedule: plain,
    tools: {
      t0: {
        contract: {
          effect: "destructive",
          repeat: "never",
          failure: "maybe",
          interruption: "anywhere",
          commit: "marked",
          compensate: "custom"
        },
        approval: "always"
      },
      t2: {
        contract: {
          effect: "mutating",
          repeat: "natural",
          failure: "maybe",
          interruption: "anywhere",
          commit: "marked",
          compensate: "atCommit"
        }
      }
    }
  },
  "the journal of a suspended run has the effects of calls that may still be undone": {
    tools: {
      t0: {
        contract: {
          effect: "additive",
          repeat: "keyed",
          failure: "nothing",
          interruption: "anywhere",
          commit: "marked",
          compensate: "atCommit"
        },
        approval: "always"
      },
      t1: {
        contract: {
          effect: "mutating",
          repeat: "never",
          failure: { Refused: "nothing", Broken: "maybe" },
          interruption: "never",
          probe: "custom",
          compensate: "custom"
        }
      }
    },
    plan: {
      toolscope: 1,
      plan: {
        quorum: 2,
        of: [
          { id: "b", call: "t0", params: { then: "answer" } },
          { id: "c", call: "t1", params: { after: 30, then: "commit" } }
        ],
        surplus: "undo"
      }
    },
    interruption: { by: "interrupt", at: { millis: 35 } },
    questions: { when: "suspend", seed: 216924 },
    schedule: plain
  }
}
