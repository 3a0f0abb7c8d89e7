/**
 * The last release, and those of its tests that fail now on purpose. Empty the list when you record the next release.
 */
import type { Change } from "./judge.ts"

export const lastRelease = { version: "0.5.0", commit: "b8292bf92260b53ef0202d1a65cd51e0f750cb47" } as const

export const changes: ReadonlyArray<Change> = [
  {
    reason: "reworded",
    what: "Results name the model's next step, without prefixes or claims about equal calls",
    tests: {
      "agent/test/explain.test.ts": ["what to do then", "paths as it wrote them"],
      "agent/test/failedWrites.test.ts": ["may fail with a Refusal"],
      "agent/test/live/backgroundRepeats.test.ts": ["a further one gets a notice"],
      "cli/test/live/mcpDocs.test.ts": ["from the servers of a host to a fan-out"],
      "mcp/test/live/code.test.ts": ["tells each call that failed"],
      "openai-agents/test/frameworks/agents.test.ts": ["is never told to try again"],
      "ai-sdk/test/repeats.test.ts": ["a further call gets a notice"],
      "ai-sdk/test/turns.test.ts": ["a stopped call without a contract"],
      "eval/test/judgement.test.ts": [
        "the undone loser",
        "a failure ",
        "an ordinary error",
        "a harmless failure",
        "a timeout without a probe"
      ],
      "mcp/test/gateway/repeats.test.ts": ["a further call gets a notice"]
    }
  },
  {
    reason: "reworded",
    what: "`fanout` has a short declaration, and `toolscope_policy` is accepted without being declared",
    tests: {
      "agent/test/declared.test.ts": ["have the parameter toolscope_policy", "at most 2,600 characters"],
      "examples/test/live/provider.test.ts": ["116 for the policy of each tool"]
    }
  },
  {
    reason: "reworded",
    what: "The version is 0.6.0",
    tests: { "cli/test/live/run.test.ts": ["are 0 for help and version"] }
  },
  {
    reason: "corrected",
    what: "A model's plan drops a forbidden retry, as the description of `fanout` promised",
    tests: { "agent/test/declared.test.ts": ["a plan that the contracts forbid"] }
  },
  {
    reason: "corrected",
    what: "Adapters run the read that they advise beside an abandoned write, and say so",
    tests: {
      "adapter/test/turns.test.ts": ["unless a call was left behind"],
      "ai-sdk/test/stops.test.ts": ["refuses the next turn while it may act"]
    }
  },
  {
    reason: "corrected",
    what: "A step does not protect an unstored write, so the warning covers steps and no longer advises one",
    tests: { "ai-sdk/test/unstored.test.ts": ["and inside a step", "with the line to write"] }
  },
  {
    reason: "corrected",
    what: "`toToolkit` shows no client the text of a defect",
    tests: { "agent/test/toolkit.test.ts": ["report other failures as AiError"] }
  },
  {
    reason: "reworded",
    what: "`createChats` starts without `user`, for a script, and its `fetch` says that the option is required",
    tests: { "ai-sdk/test/live/createChats.test.ts": ["user is required"] }
  },
  {
    reason: "corrected",
    what: "A newcomer at a rate limit gets turns beside another run's batch",
    tests: { "node/test/queue.test.ts": ["still ends the wait behind another run"] }
  },
  {
    reason: "corrected",
    what: "A rule judges a background call once",
    tests: {
      "ai-sdk/test/live/authorize.test.ts": ["reads the messages in the background"],
      "examples/test/paths/paths.test.ts": ["and fails closed background"]
    }
  },
  {
    reason: "reworded",
    what: "A dump of a new log also has the two indexes for listing sessions, and marks a session without an owner",
    tests: { "durable/test/golden.test.ts": ["is what this version writes"] }
  },
  {
    reason: "reworded",
    what: "`sessions delete --before` names the sessions that it has spared",
    tests: { "cli/test/live/sessions.test.ts": ["copies a session into a log that continues it elsewhere"] }
  },
  {
    reason: "corrected",
    what: "A replay reads the whole body and the headers of a client's error or response",
    tests: { "examples/test/live/credentials.test.ts": ["gives only its status and body", "the start of the body"] }
  },
  {
    reason: "corrected",
    what: "A session accepts the options of its fan-outs, and refuses only a fan-out that lacks them",
    tests: { "core/test/unknownOptions.test.ts": ["Session.make says where authorize belongs"] }
  },
  {
    reason: "timing",
    what: "The moment of a write decides whether a text is stored in one piece or in two",
    tests: { "agent/test/live/chatEdges.test.ts": ["the half of a failed answer", "a summary is made once"] }
  }
]
