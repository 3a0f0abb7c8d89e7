// entries: toolscope/main toolscope/ui
declare module "released:toolscope/main" {
import type { Report } from "released:@toolscope/core";
export interface Options {
    readonly onReport?: (report: Report.Json) => string | undefined;
    readonly showValue?: boolean;
}
export const main: (argv: ReadonlyArray<string>, options?: Options) => Promise<number>;
}
declare module "released:toolscope/ui" {
import type { SqlLog } from "released:@toolscope/durable";
export interface Options {
    readonly log: SqlLog.PagedLog | string;
    readonly user: (request: Request) => string | null | undefined | Promise<string | null | undefined>;
    readonly readOnly?: boolean | undefined;
}
export interface Console {
    readonly fetch: (request: Request) => Promise<Response>;
    readonly close: () => Promise<void>;
}
export const makeConsole: ({ log, readOnly, user }: Options) => Console;
}
