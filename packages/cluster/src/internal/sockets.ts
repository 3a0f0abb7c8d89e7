/**
 * The server through which runners call each other.
 *
 * In Effect 4.2.1, a write to a connection that has just closed waits forever for `drain`. The RPC server writes its answers uninterruptibly, so
 * a runner whose peer died at that moment could never shut down. Our server fails such writes instead.
 */
import * as NodeClusterSocket from "@effect/platform-node/NodeClusterSocket"
import { NetSocket } from "@effect/platform-node/NodeSocket"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as References from "effect/References"
import * as Socket from "effect/socket/Socket"
import { SocketServer } from "effect/socket/SocketServer"

const guarded = ({ reader, writer }: Socket.Socket): Effect.Effect<Socket.Socket> =>
  Effect.map(Effect.serviceOption(NetSocket), (connection) => {
    const unlessClosed = (write: Effect.Effect<void, Socket.SocketError>) =>
      Effect.suspend(() => (Option.exists(connection, ({ destroyed }) => destroyed) ? closed : write)).pipe(
        // the connection must not close between the check and the write
        Effect.provideService(References.PreventSchedulerYield, true)
      )
    return Socket.make({
      reader,
      writer: Effect.map(writer, ({ write, writeAll }) => ({
        write: (chunk) => unlessClosed(write(chunk)),
        writeAll: (chunks) => unlessClosed(writeAll(chunks))
      }))
    })
  })

const closed = Effect.failSync(
  () =>
    new Socket.SocketError({ reason: new Socket.SocketWriteError({ cause: new Error("the connection has closed") }) })
)

export const socketServer = Layer.effect(
  SocketServer,
  Effect.map(SocketServer, ({ address, run }) =>
    SocketServer.of({ address, run: (handler) => run((socket) => Effect.flatMap(guarded(socket), handler)) })
  )
).pipe(Layer.provide(NodeClusterSocket.layerSocketServer))
