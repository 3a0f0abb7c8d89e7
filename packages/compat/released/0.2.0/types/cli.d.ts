// entries: toolscope/main
declare module "released:toolscope/main" {
import type { Report } from "released:@toolscope/core";
export interface Options {
    readonly onReport?: (report: Report.Json) => string | undefined;
}
export const main: (argv: ReadonlyArray<string>, options?: Options) => Promise<number>;
}
