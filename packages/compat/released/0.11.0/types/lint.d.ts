// entries: @toolscope/lint/Audit @toolscope/lint
declare module "released:@toolscope/lint/Audit" {
import type { Result } from "released:@toolscope/lint/internal/result";
export type { Finding, FanOuts, Summary, Result } from "released:@toolscope/lint/internal/result";
export { sarif } from "released:@toolscope/lint/internal/sarif";
export const text: (code: string, file?: string) => Result;
export const folder: (path: string, { onProgress }?: {
    readonly onProgress?: (done: number, all: number) => void;
}) => Promise<Result>;
}
declare module "released:@toolscope/lint" {
import { plugin } from "released:@toolscope/lint/internal/plugin";
export * as Audit from "released:@toolscope/lint/Audit";
export default plugin;
}
declare module "released:@toolscope/lint/internal/result" {
export type Severity = "error" | "warning" | "note";
export interface Finding {
    readonly rule: string;
    readonly severity: Severity;
    readonly file: string;
    readonly line: number;
    readonly column: number;
    readonly message: string;
}
export interface FanOuts {
    readonly found: number;
    readonly owned: number;
    readonly bounded: number;
    readonly withPolicy: number;
}
export interface Summary {
    readonly files: number;
    readonly unread: ReadonlyArray<{
        readonly file: string;
        readonly reason: string;
    }>;
    readonly fanOuts: FanOuts;
}
export interface Result {
    readonly findings: ReadonlyArray<Finding>;
    readonly summary: Summary;
}
}
declare module "released:@toolscope/lint/internal/sarif" {
import type { Result } from "released:@toolscope/lint/internal/result";
export const sarif: ({ findings, summary }: Result) => object;
}
declare module "released:@toolscope/lint/internal/plugin" {
interface EslintRule {
    readonly meta: {
        readonly type: "problem";
        readonly hasSuggestions: true;
        readonly schema: [
        ];
        readonly docs: {
            readonly description: string;
            readonly url: string;
        };
    };
    readonly create: (context: any) => {
        readonly [event: string]: () => void;
    };
}
interface Config {
    readonly name: string;
    readonly plugins: {
        readonly toolscope: {
            readonly rules: {
                readonly [name: string]: EslintRule;
            };
        };
    };
    readonly rules: {
        readonly [name: string]: "error" | "warn";
    };
}
export const plugin: {
    meta: {
        name: string;
        version: string;
    };
    rules: {
        [k: string]: EslintRule;
    };
    configs: {
        recommended: Config;
    };
};
export {};
}
