// The reference groups packages, modules and values by the `@category` of their docstrings. Types need none.
import { Comment, ReflectionKind } from "typedoc"

/** Any other category stands at `*`, in alphabetical order. */
export const categoryOrder = [
  ...["Run plans", "Connect models", "Connect tools", "Survive restarts", "Observe and test", "The command"],
  ...["Define tools", "Choose a contract", "Calls", "Policies", "Plan and run", "Run a job", "Replan in a session"],
  ...["Replan, and survive restarts", "Run agents", "Serve chats", "Keep your own loop", "Use servers", "Logs"],
  ...["Test your tools and services", "Sweeps", "Connect the framework", "Constructors"],
  "*",
  ...["Services", "Schemas", "Errors", "Types"]
]

const values = ReflectionKind.SomeModule | ReflectionKind.Variable | ReflectionKind.Function | ReflectionKind.Class

const commentsOf = (reflection) =>
  [reflection, ...(reflection.signatures ?? [])].flatMap(({ comment }) => comment ?? [])

const categoryOf = (reflection) => commentsOf(reflection).flatMap((comment) => comment.getTags("@category"))[0]

/** Files a re-export where its original stands. */
export const fileUntagged = (project) => {
  for (const reflection of project.getReflectionsByKind(ReflectionKind.SomeType | ReflectionKind.Reference)) {
    const original = reflection.tryGetTargetReflectionDeep?.() ?? reflection
    const category = categoryOf(original)?.clone()
    if (category && categoryOf(reflection) === undefined)
      (reflection.comment ??= new Comment()).blockTags.push(category)
  }
}

export const listUncategorised = (project) =>
  project
    .getReflectionsByKind(values)
    .filter((reflection) => categoryOf(reflection) === undefined)
    .map((reflection) => reflection.getFullName())
