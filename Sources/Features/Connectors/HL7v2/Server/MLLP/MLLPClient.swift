import CairnKit
import HL7v2Parser
import NIOCore
import NIOPosix
import NIOSSL

typealias MLLPChannel = NIOAsyncChannel<ByteBuffer, ByteBuffer>

/// One connection to an MLLP receiver.
package struct MLLPClient {
    /// The receiver closed the connection, or was silent for too long.
    package struct Unanswered: LoggableError, CustomStringConvertible {
        package let description = "the receiver sent no acknowledgement"
    }

    private let channel: any Channel
    private let outbound: NIOAsyncChannelOutboundWriter<ByteBuffer>
    private var inbound: NIOAsyncChannelInboundStream<ByteBuffer>.AsyncIterator
    private var framer = MLLPFramer(bytesMax: HL7Limits.fieldBytesMax)

    /// What interface engines commonly wait for an acknowledgement.
    private static let patience = TimeAmount.seconds(30)

    /// Connects, by TLS if the settings name authorities, and closes after `body`.
    package static func with<Result>(
        _ address: MLLPSettings.Address, _ settings: MLLPSettings = MLLPSettings(),
        _ body: (inout MLLPClient) async throws -> Result
    ) async throws -> Result {
        let context = try settings.current.clientContext()
        // TLS checks an IP address against the certificate without being told a name.
        let name =
            (try? SocketAddress(ipAddress: address.host, port: 0)) == nil ? address.host : nil
        let connection = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .connect(host: address.host, port: address.port) { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let context {
                        try channel.pipeline.syncOperations.addHandler(
                            NIOSSLClientHandler(context: context, serverHostname: name))
                    }
                    return try MLLPChannel(wrappingChannelSynchronously: channel)
                }
            }
        return try await connection.executeThenClose { inbound, outbound in
            var client = MLLPClient(
                channel: connection.channel, outbound: outbound,
                inbound: inbound.makeAsyncIterator())
            return try await body(&client)
        }
    }

    /// Sends a message, and returns MSA-1 of the first acknowledgement of it, such as `AA`.
    package mutating func send(_ message: [UInt8]) async throws -> String {
        try await acknowledgement(of: message)["MSA"]?[1].first ?? ""
    }

    /// Sends a message, and returns the first acknowledgement of it.
    mutating func acknowledgement(of message: [UInt8]) async throws -> HL7Message {
        let controlID = HL7Message.header(of: message)?[10].text
        let deadline = channel.eventLoop.scheduleTask(in: Self.patience) { [channel] in
            channel.close(promise: nil)
        }
        defer { deadline.cancel() }
        try await outbound.write(ByteBuffer(bytes: MLLPFramer.framed(message)))
        while let buffer = try await inbound.next() {
            for frame in framer.take(Array(buffer.readableBytesView)) {
                // Only codes are read, and those are ASCII in every character set.
                guard let answer = try? HL7Message(parsing: frame.bytes.filter { $0 < 0x80 }),
                    let status = answer["MSA"]
                else { continue }
                // A receiver that cannot parse a message cannot name it in its refusal.
                let isRefusal = ["AE", "AR", "CE", "CR"].contains(status[1].first)
                if status[2].text == controlID || isRefusal && status[2].text.isEmpty {
                    return answer
                }
            }
        }
        throw Unanswered()
    }
}
