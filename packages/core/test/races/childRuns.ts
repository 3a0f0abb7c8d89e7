import { plain, reads, type Scenarios } from "./scenarios.ts"

export const childRuns: Scenarios = {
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
    schedule: plain,
    tools: {
      ...reads,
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
      ...reads,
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
    tools: reads,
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
    schedule: plain
  },
  "an owner that leaves while a child run is being suspended does not wait forever": {
    tools: reads,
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
    schedule: plain
  },
  "after a suspension, a caller does not undo again what its child run has undone late": {
    tools: {
      ...reads,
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
    schedule: plain
  },
  "a defect after a timeout is reported when a stop prevents the retry": {
    tools: reads,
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
    schedule: plain
  },
  "a call that was left behind inside a handler is undone even if its session has continued": {
    tools: {
      ...reads,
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
  "an effect that never had an undo stays committed when a resumed run discards it": {
    tools: {
      ...reads,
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
    schedule: plain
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
      ...reads,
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
