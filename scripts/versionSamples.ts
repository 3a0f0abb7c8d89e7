// The tests that `.ci/versions` runs.

/** By package: tests that depend on what we assume of its dependencies. */
export const samples: Readonly<Record<string, ReadonlyArray<string>>> = {
  core: ["data/effectPrivate", "stops/interruption", "data/secrets", "once/calls"],
  agent: ["ownLoop", "runCalls/turns"],
  testing: ["sweep"],
  durable: ["log", "transactions"],
  "ai-sdk": ["approvals", "once", "turns"],
  effect3: ["effect3"],
  adk: ["frameworks/plugin", "frameworks/authorize"],
  langgraph: ["frameworks/toolNode", "frameworks/middleware", "frameworks/resent"],
  "openai-agents": ["frameworks/agents", "frameworks/authorize", "frameworks/once"]
}

export const testsOfSample = (name: string): ReadonlyArray<string> =>
  samples[name]!.map((file) => `packages/${name}/test/${file}.test.ts`)
