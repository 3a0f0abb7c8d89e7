/** Whether this is an isolate of workerd. All of those have the host name `localhost` and the process id 1. */
export const isWorkerd = (): boolean =>
  (globalThis as { readonly navigator?: { readonly userAgent: string } }).navigator?.userAgent === "Cloudflare-Workers"
