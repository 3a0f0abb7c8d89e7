/**
 * Logs, which store sessions.
 */
/// <reference lib="esnext.disposable" preserve="true" />

/**
 * A log stores what happened in sessions, so that they can continue. Open it with `openLog`.
 *
 * @since 0.1.0
 */
export interface Log extends AsyncDisposable {
  /** Closes the file. */
  readonly close: () => Promise<void>
}

/**
 * A session in a log.
 *
 * @since 0.1.0
 */
export interface StoredSession {
  /** Names the session in its log. */
  readonly id: string
  readonly log: Log
}
