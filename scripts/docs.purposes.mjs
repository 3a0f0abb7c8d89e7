// How the API reference groups its entries: by package or module ("" is the list of packages), then by purpose, in the order of
// the pages. Anything that is missing here appears under "Other".
export const purposes = {
  "": {
    "Run plans": "@toolscope/core @toolscope/promise @toolscope/effect3",
    "Connect models":
      "@toolscope/agent @toolscope/code @toolscope/code/promise @toolscope/ai-sdk @toolscope/ai-sdk/chat @toolscope/langgraph @toolscope/openai-agents @toolscope/adk @toolscope/adapter",
    "Connect tools": "@toolscope/mcp @toolscope/node",
    "Survive restarts": "@toolscope/durable @toolscope/cluster",
    "Observe and test":
      "@toolscope/trace @toolscope/testing @toolscope/testing/promise @toolscope/testing/chat @toolscope/eval @toolscope/lint",
    "The command": "toolscope",
    Helpers: "@toolscope/support/text @toolscope/support/processes"
  },
  "@toolscope/core": {
    "Define tools": "Tool Toolset Contract Commit Attempt",
    "Plan and run": "Plan PlanDocument Fanout Budget TextFile",
    "Replan, and survive restarts": "Session Log",
    "Ask people": "Question Questions",
    "Read results": "Report Outcome Journal Quarantine Telemetry Format",
    "Write an adapter for a model": "Judgement Excerpt ExactJson StrictSchema",
    Errors: "PlanError FanoutError CallError SessionError QuestionError AtomicError",
    "For maintainers": "Decision",
    Deprecated: "Snapshot"
  },
  "@toolscope/core Session": {
    "Replan within a session": "make layer Current Session Options FanoutOptions Settled",
    "Run a durable program": "run step pause busy answer deny send ProgramOptions Message Begun",
    "Read a log": "status questions runs journal beginsWith rules Status StoredRun"
  },
  "@toolscope/promise": {
    "Define tools":
      "tool composite contract Tool ToolOptions CompositeOptions CompositeContext Contract ContractData ExecuteContext CommitOptions Done FailureMeaning FanoutInside InsideOptions ModelOutput Progress",
    "Plan and run":
      "run runCall runAtomic Atomic AtomicOptions unwrap reportOf call all advisory quorum firstSuccess settled atomic deadline Plan Advisory CallOptions RunOptions FanoutOptions Budget Amounts Duration DurationUnit",
    "Replan within a session":
      "openSession checkSessionOptions Session SessionOptions SessionFanoutOptions ReplanOptions WaitOptions SettledCall Usage",
    "Run a durable program":
      "runSession openLog answer deny release Log StoredSession SessionContext RunSessionOptions",
    "Ask people": "Question QuestionOptions Answers Approval Ask Asked AskForResult AskOptions AskResult",
    "Read results":
      "Report SucceededReport FailedReport RefusedReport SuspendedReport CallReport CallFailure Outcome EffectReport NodeReport RunEvent StopReason LeftBehind Shortage Fault",
    "Write an adapter for a model": "Judgement Excerpt ExactJson checkAnswer maskSecrets millisOf",
    Errors:
      "RunError AtomicError Change SessionError SessionRefusal LogError LogRefusal SuspendedError QuestionError QuestionRefusal DeniedError",
    "Schemas and inferred types":
      "AnySchema JsonSchema StandardSchema StandardIssue StandardResult Json InputOf OutputOf Children Member ValueOf Values SomeValues OutcomesOf ChildOutcomes",
    Deprecated: "resume ResumeOptions ResumeAnswers SessionResumeOptions Snapshot SnapshotError SnapshotRefusal"
  },
  "@toolscope/testing": {
    "Test your tools and services": "ContractTest Sweep Laws Simulation",
    "Make hostile input": "Zoo Ledger Arbitraries",
    "For maintainers": "Explorer"
  }
}
