/**
 * Run an agent's tool calls in parallel, with promises. You need no Effect; the engine brings its own.
 *
 * - {@link tool} makes a tool from a function. Its schemas are Standard Schemas (zod, valibot, arktype, …) or JSON Schemas.
 * - {@link call}, {@link all}, {@link quorum}, {@link firstSuccess}, {@link advisory}, {@link settled}, {@link atomic} and {@link deadline} build plans.
 * - {@link run} runs a plan and returns a report with the outcome of every call.
 * - {@link composite} makes a tool that calls other tools, and {@link runAtomic} undoes several runs together.
 * - {@link openLog} opens a log, which stores runs. A run that waits for people, or whose process has ended, continues from there.
 * - {@link runSession} stores a program of several runs in the same way.
 * - {@link openSession} opens a session, which runs the plans of one planner one at a time, within one budget.
 *
 * @since 0.1.0
 */
export type {
  Amounts,
  Budget,
  Change,
  ContractData,
  Duration,
  DurationUnit,
  EffectReport,
  FailureMeaning,
  Fault,
  Json,
  LeftBehind,
  NodeReport,
  Progress,
  Question,
  RunEvent,
  Shortage,
  StopReason,
  Usage
} from "@toolscope/core/Format"
export * as ExactJson from "@toolscope/core/ExactJson"
export * as Excerpt from "@toolscope/core/Excerpt"
export * as Judgement from "@toolscope/core/Judgement"
export { checkAnswer, maskSecrets, millisOf } from "./internal/checks.ts"
export { runAtomic } from "./internal/atomic.ts"
export { AtomicError } from "./internal/atomicTypes.ts"
export type { Atomic, AtomicOptions } from "./internal/atomicTypes.ts"
export { composite } from "./internal/composite.ts"
export type { CompositeContext, CompositeOptions } from "./internal/composite.ts"
export { contract } from "./internal/contract.ts"
export type { Contract, Done } from "./internal/contract.ts"
export type { FanoutInside, FanoutOptions, InsideOptions } from "./internal/fanoutTypes.ts"
export { resume, type ResumeOptions } from "./internal/legacy/resume.ts"
export { SnapshotError } from "./internal/legacy/snapshot.ts"
export type { ResumeAnswers, Snapshot, SnapshotRefusal } from "./internal/legacy/snapshot.ts"
export { answer, deny, openLog } from "./internal/log.ts"
export { LogError, SuspendedError } from "./internal/logError.ts"
export type { LogRefusal } from "./internal/logError.ts"
export type { Log, StoredSession } from "./internal/logTypes.ts"
export { advisory, all, atomic, call, deadline, firstSuccess, quorum, settled } from "./internal/plan.ts"
export type {
  Advisory,
  CallOptions,
  ChildOutcomes,
  Children,
  Member,
  OutcomesOf,
  Plan,
  SomeValues,
  ValueOf,
  Values
} from "./internal/plan.ts"
export type {
  Answers,
  Approval,
  Ask,
  Asked,
  AskForResult,
  AskOptions,
  AskResult,
  QuestionOptions
} from "./internal/question.ts"
export { DeniedError, QuestionError } from "./internal/questionError.ts"
export type { QuestionRefusal } from "./internal/questionError.ts"
export type {
  CallFailure,
  CallReport,
  FailedReport,
  Outcome,
  RefusedReport,
  Report,
  SucceededReport,
  SuspendedReport
} from "./internal/report.ts"
export { run } from "./internal/run.ts"
export { runSession } from "./internal/runSession.ts"
export type { RunOptions, RunSessionOptions, SessionContext } from "./internal/runTypes.ts"
export type {
  AnySchema,
  InputOf,
  JsonSchema,
  OutputOf,
  StandardIssue,
  StandardResult,
  StandardSchema
} from "./internal/schema.ts"
export { checkSessionOptions, openSession } from "./internal/session.ts"
export { SessionError } from "./internal/sessionError.ts"
export type { SessionRefusal } from "./internal/sessionError.ts"
export type {
  ReplanOptions,
  Session,
  SessionFanoutOptions,
  SessionOptions,
  SessionResumeOptions,
  SettledCall,
  WaitOptions
} from "./internal/sessionTypes.ts"
export { tool } from "./internal/tool.ts"
export type { CommitOptions, ExecuteContext, ModelOutput, Tool, ToolOptions } from "./internal/tool.ts"
export { reportOf, runCall, RunError, unwrap } from "./internal/unwrap.ts"
