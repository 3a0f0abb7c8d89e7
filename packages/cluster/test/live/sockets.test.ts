/**
 * A runner may answer a peer that has just died.
 */
import { NetSocket } from "@effect/platform-node/NodeSocket"
import { assert, it } from "@effect/vitest"
import * as RunnerAddress from "effect/cluster/RunnerAddress"
import * as ShardingConfig from "effect/cluster/ShardingConfig"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import { SocketServer } from "effect/socket/SocketServer"
import { once } from "node:events"
import { connect } from "node:net"
import { socketServer } from "../../src/internal/sockets.ts"

const config = ShardingConfig.layer({ runnerAddress: Option.some(RunnerAddress.make("127.0.0.1", 0)) })

it.live("a write fails if its connection closed before the reader has noticed", () =>
  Effect.gen(function* () {
    const server = yield* SocketServer
    const failed = yield* Deferred.make<ReadonlyArray<boolean>>()
    yield* Effect.forkScoped(
      server.run((socket) =>
        Effect.gen(function* () {
          const { write, writeAll } = yield* socket.writer
          yield* socket.reader
          const connection = Option.getOrThrow(yield* Effect.serviceOption(NetSocket))
          yield* Effect.promise(() => once(connection.destroy(), "close"))
          yield* Deferred.succeed(failed, yield* Effect.forEach([write("a"), writeAll(["b"])], Effect.isFailure))
        }).pipe(Effect.scoped)
      )
    )
    connect((server.address as { readonly port: number }).port, "127.0.0.1").on("error", () => {})
    assert.deepStrictEqual(yield* Deferred.await(failed), [true, true])
  }).pipe(Effect.scoped, Effect.provide(Layer.provide(socketServer, config)))
)
