// entries: @toolscope/effect3
declare module "released:@toolscope/effect3" {
export * from "released:@toolscope/promise";
export { run, session } from "released:@toolscope/effect3/internal/fanouts";
export { tool } from "released:@toolscope/effect3/internal/tool";
export type { HandlerContext, HandlerOptions } from "released:@toolscope/effect3/internal/tool";
}
declare module "released:@toolscope/effect3/internal/fanouts" {
import * as Promised from "released:@toolscope/promise";
import * as Effect from "effect/Effect";
import type * as Scope from "effect/Scope";
import * as Tracer from "effect/Tracer";
export const spanOf: (runId: string) => Tracer.AnySpan | undefined;
export const run: {
    <A, O>(plan: Promised.Plan<A, O>, options?: Partial<Omit<Promised.RunOptions, "signal">>): Effect.Effect<Promised.Report<A>>;
    (plan: unknown, options: Omit<Promised.RunOptions, "signal">): Effect.Effect<Promised.Report>;
};
export const session: (options: Promised.SessionOptions) => Effect.Effect<Promised.Session, never, Scope.Scope>;
}
declare module "released:@toolscope/effect3/internal/tool" {
import * as Promised from "released:@toolscope/promise";
import * as Effect from "effect/Effect";
export interface HandlerContext extends Omit<Promised.ExecuteContext, "commit" | "signal"> {
    readonly commit: <A, E, R>(effect: (key: string) => Effect.Effect<A, E, R>, options?: Promised.CommitOptions<A>) => Effect.Effect<A, E, R>;
}
export interface HandlerOptions<Name extends string, P extends Promised.AnySchema, S, A, R> extends Omit<Promised.ToolOptions<Name, P>, "compensate" | "probe"> {
    readonly compensate?: (done: Promised.Done<Promised.OutputOf<P>>) => Effect.Effect<unknown, unknown, R>;
    readonly probe?: (done: Promised.Done<Promised.OutputOf<P>>) => Effect.Effect<boolean, unknown, R>;
    readonly result?: S;
    readonly handler: (params: Promised.OutputOf<P>, context: HandlerContext) => Effect.Effect<A, unknown, R>;
}
export const tool: <const Name extends string, A, R = never, P extends Promised.AnySchema = Promised.StandardSchema<{}>, S extends Promised.AnySchema | undefined = undefined>(options: HandlerOptions<Name, P, S, A, R>) => Effect.Effect<Promised.Tool<Name, Promised.InputOf<P>, S extends Promised.AnySchema ? Promised.OutputOf<S> : A>, never, R>;
}
