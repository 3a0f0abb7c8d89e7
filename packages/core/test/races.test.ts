/**
 * Race conditions that `npm run simulate` found, each as its smallest scenario. Journal, report and ledger must agree.
 */
import { assert, describe, it } from "@effect/vitest"
import { Simulation } from "@toolscope/testing"
import * as Effect from "effect/Effect"

type Scenario = Simulation.Run["scenario"]
const plain = { order: "plain", seed: 0 } as const
const reads = { reads: { contract: "readOnly" } } as const
const answer = { call: "reads", params: { then: "answer" } }

const found: { readonly [guarantee: string]: Scenario } = {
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
    tools: { reads: { contract: "readOnly" }, t: { contract: { effect: "additive" }, drives: "promise" } },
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
    tools: { reads: { contract: "readOnly" } },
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
  "a call that has settled with a lost undo stays as it is when its siblings are undone": {
    questions: { when: "suspend", seed: 367110 },
    plan: {
      toolscope: 1,
      plan: {
        quorum: 1,
        of: [
          {
            id: "a",
            call: "agent",
            params: { does: "session", plan: { toolscope: 1, plan: { call: "reads", params: { then: "ask" } } } }
          },
          {
            id: "b",
            quorum: 2,
            of: [
              {
                id: "a",
                call: "agent",
                params: {
                  after: 20,
                  does: "fanout",
                  plan: {
                    toolscope: 1,
                    plan: {
                      call: "agent",
                      params: {
                        does: "fanout",
                        plan: { toolscope: 1, plan: { call: "t1", params: { then: "gate", next: { then: "ask" } } } }
                      }
                    }
                  }
                }
              },
              { id: "b", call: "t1", params: { then: "gate", does: { then: "commit", next: { then: "fail" } } } },
              { id: "c", call: "reads", params: { then: "answer" } }
            ]
          }
        ],
        surplus: "undo"
      }
    },
    schedule: { order: "plain", seed: 0 },
    tools: {
      reads: { contract: "readOnly" },
      t1: {
        contract: {
          effect: "additive",
          repeat: "keyed",
          failure: "maybe",
          interruption: "beforeCommit",
          commit: "marked",
          compensate: "custom"
        }
      }
    }
  },
  "a run that has just closed undoes nothing when its owner leaves in the same instant": {
    tools: {
      reads: { contract: "readOnly" },
      t2: {
        contract: {
          effect: "destructive",
          repeat: "natural",
          failure: "maybe",
          interruption: "anywhere",
          compensate: "custom"
        }
      }
    },
    plan: {
      toolscope: 1,
      plan: {
        deadline: 10,
        of: {
          call: "acting",
          params: {
            does: "fanout",
            plan: {
              toolscope: 1,
              plan: {
                firstSuccess: [
                  {
                    id: "a",
                    call: "agent",
                    params: {
                      does: "fanout",
                      plan: { toolscope: 1, plan: { call: "reads", params: { after: 10, then: "answer" } } }
                    }
                  },
                  {
                    id: "b",
                    call: "agent",
                    params: {
                      after: 10,
                      does: "fanout",
                      plan: { toolscope: 1, plan: { atomic: { call: "t2", params: { then: "answer" } } } }
                    }
                  }
                ]
              }
            }
          }
        }
      }
    },
    questions: { when: "suspend", seed: 0 },
    schedule: { order: "any", seed: 206120, yields: 5 }
  },
  "a run that is stopped while its child run is being suspended ends as stopped": {
    tools: { reads: { contract: "readOnly" } },
    plan: {
      toolscope: 1,
      plan: {
        call: "agent",
        params: {
          does: "fanout",
          plan: {
            toolscope: 1,
            plan: { call: "reads", params: { cleanup: { after: 40, then: "end" }, times: 2, then: "ask" } }
          }
        }
      }
    },
    interruption: { by: "stop", at: { millis: 25 } },
    questions: { when: "suspend", seed: 4 },
    schedule: { order: "plain", seed: 0 }
  },
  "an owner that leaves while a child run is being suspended does not wait forever": {
    tools: { reads: { contract: "readOnly" } },
    plan: {
      toolscope: 1,
      plan: {
        call: "agent",
        params: {
          does: "fanout",
          plan: { toolscope: 1, plan: { call: "reads", params: { onStop: { after: 100, then: "die" }, then: "ask" } } }
        }
      }
    },
    interruption: { by: "close", at: { millis: 55 } },
    questions: { when: "suspend", seed: 707473 },
    schedule: { order: "plain", seed: 0 }
  },
  "firstSuccess continues if a handler that ran again has restored its lost undo": {
    tools: {
      reads: { contract: "readOnly" },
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
    schedule: { order: "plain", seed: 0 }
  },
  "after a suspension, a caller does not undo again what its child run has undone late": {
    tools: {
      reads: { contract: "readOnly" },
      t1: {
        contract: {
          effect: "destructive",
          repeat: "keyed",
          failure: "maybe",
          interruption: "never",
          commit: "marked",
          compensate: "atCommit"
        }
      }
    },
    plan: {
      toolscope: 1,
      plan: {
        atomic: {
          all: [
            {
              id: "a",
              call: "agent",
              params: {
                does: "fanout",
                plan: {
                  toolscope: 1,
                  plan: {
                    quorum: 1,
                    of: [
                      {
                        id: "a",
                        call: "agent",
                        params: {
                          after: 20,
                          does: "fanout",
                          plan: {
                            toolscope: 1,
                            plan: { call: "t1", params: { then: "gate", does: { after: 10, then: "commit" } } }
                          }
                        }
                      },
                      {
                        id: "b",
                        call: "agent",
                        params: {
                          after: 10,
                          does: "fanout",
                          plan: { toolscope: 1, plan: { call: "t1", params: { then: "gate", after: 10 } } }
                        }
                      }
                    ],
                    surplus: "undo"
                  },
                  drain: 10
                }
              }
            },
            { id: "c", call: "reads", params: { must: true, then: "ask" } }
          ]
        }
      }
    },
    questions: { when: "suspend", seed: 0 },
    schedule: { order: "plain", seed: 0 }
  },
  "a late undo during a suspension does not change the report of its call": {
    tools: {
      reads: { contract: "readOnly" },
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
    schedule: { order: "plain", seed: 0 }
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
    schedule: { order: "plain", seed: 0 }
  },
  "a defect after a timeout is reported when a stop prevents the retry": {
    tools: { reads: { contract: "readOnly" } },
    plan: {
      toolscope: 1,
      plan: {
        call: "agent",
        params: {
          does: "session",
          plan: {
            toolscope: 1,
            plan: {
              call: "agent",
              params: {
                does: "fanout",
                plan: {
                  toolscope: 1,
                  plan: { call: "reads", params: { then: "never", onStop: { then: "die" } }, retry: 1 }
                }
              }
            }
          }
        }
      }
    },
    questions: { when: "suspend", seed: 999984 },
    schedule: { order: "plain", seed: 0 }
  },
  "a session that continues in the same process undoes a call that was left behind only after it has ended": {
    tools: {
      reads: { contract: "readOnly" },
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
    schedule: { order: "plain", seed: 0 }
  },
  "a call that was left behind inside a handler is undone even if its session has continued": {
    tools: {
      reads: { contract: "readOnly" },
      t1: {
        contract: {
          effect: "mutating",
          repeat: "keyed",
          failure: "nothing",
          interruption: "beforeCommit",
          commit: "marked",
          compensate: "atCommit"
        }
      },
      t2: {
        contract: {
          effect: "additive",
          repeat: "never",
          failure: { Refused: "nothing", Broken: "maybe" },
          interruption: "beforeCommit",
          commit: "marked"
        },
        approval: "byContract"
      }
    },
    plan: {
      toolscope: 1,
      plan: {
        all: [
          { id: "a", call: "t2", params: { then: "answer" } },
          {
            id: "b",
            call: "steadfast",
            params: {
              does: "fanout",
              plan: {
                toolscope: 1,
                plan: {
                  call: "acting",
                  params: {
                    does: "fanout",
                    plan: {
                      toolscope: 1,
                      plan: {
                        firstSuccess: [
                          { id: "a", call: "t1", params: { then: "gate", does: { after: 60, then: "commit" } } },
                          { id: "b", call: "reads", params: { then: "answer" } }
                        ]
                      },
                      drain: 10
                    }
                  }
                }
              }
            }
          },
          { id: "c", call: "t2", params: { then: "answer" } }
        ]
      }
    },
    questions: { when: "suspend", seed: 3 },
    schedule: { order: "plain", seed: 385520 }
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
    schedule: { order: "plain", seed: 0 },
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
    schedule: { order: "plain", seed: 0 }
  },
  "an effect that never had an undo stays committed when a resumed run discards it": {
    tools: {
      reads: { contract: "readOnly" },
      t0: {
        contract: {
          effect: "additive",
          repeat: "keyed",
          failure: "nothing",
          interruption: "anywhere",
          compensate: "custom"
        }
      }
    },
    plan: {
      toolscope: 1,
      plan: {
        firstSuccess: [
          {
            id: "a",
            quorum: 2,
            of: [
              { id: "a", call: "reads", params: { then: "ask" } },
              {
                id: "b",
                call: "steadfast",
                params: { does: "session", plan: { toolscope: 1, plan: { call: "t0", params: { then: "answer" } } } }
              }
            ],
            agree: true
          }
        ]
      }
    },
    questions: { when: "suspend", seed: 8 },
    schedule: { order: "plain", seed: 0 }
  },
  "an attempt that ends while its run closes is journaled before the session opens its next fan-out": {
    questions: { when: "wait", seed: 5 },
    plan: {
      toolscope: 1,
      plan: {
        call: "agent",
        params: {
          does: "session",
          plan: {
            toolscope: 1,
            plan: {
              call: "steadfast",
              params: {
                does: "fanout",
                plan: {
                  toolscope: 1,
                  plan: { call: "reads", params: { then: "never", cleanup: { after: 10, then: "end" } } }
                }
              }
            },
            drain: 0
          }
        }
      }
    },
    schedule: plain,
    tools: reads
  },
  "a late undo is journaled after the end of its call, even if that call ends while its run closes": {
    tools: {
      reads: { contract: "readOnly" },
      t0: {
        contract: {
          effect: "additive",
          repeat: "never",
          failure: "maybe",
          interruption: "beforeCommit",
          compensate: "custom"
        }
      }
    },
    plan: {
      toolscope: 1,
      plan: {
        firstSuccess: [
          { id: "a", call: "reads", params: { after: 10, times: 2, then: "ask" } },
          {
            id: "b",
            quorum: 1,
            of: [
              {
                id: "a",
                call: "agent",
                params: {
                  does: "session",
                  plan: {
                    toolscope: 1,
                    plan: {
                      call: "t0",
                      params: { after: 30, then: "commit", onStop: { after: 20, then: "die" } },
                      timeout: 10
                    }
                  }
                }
              },
              { id: "b", call: "reads", params: { after: 20, then: "refuse", cleanup: { after: 10, then: "never" } } }
            ]
          },
          { id: "c", call: "t0", params: { after: 60, then: "commit" } }
        ]
      },
      drain: 0
    },
    questions: { when: "suspend", seed: 19 },
    schedule: { order: "any", seed: 678322 }
  }
}

describe("races that simulation found", () => {
  for (const [guarantee, scenario] of Object.entries(found)) {
    it.effect(guarantee, () =>
      Effect.gen(function* () {
        const { violations } = yield* Simulation.run(scenario)
        assert.deepStrictEqual(violations, [])
      })
    )
  }
})
