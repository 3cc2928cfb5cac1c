import FeatureKit
import HL7v2
import HL7v2Parser
import Logging
import NIOCore
import NIOPosix
@testable import NodeTestSupport
import ServiceLifecycle
import Testing

/// A node's MLLP listener, and a client that sends it bytes.
struct Feed {
    let port: Int

    static var logger: Logger {
        var logger = Logger(label: "test")
        logger.logLevel = .critical
        return logger
    }

    /// Listens on loopback while `body` runs.
    static func with(
        _ node: CairnNode, _ settings: MLLPSettings, port: Int = 0,
        _ body: (Feed) async throws -> Void
    ) async throws {
        let listener = try await MLLPListener(
            ("127.0.0.1", port), settings, node: node, logger: logger)
        try await running(listener) { try await body(Feed(port: listener.port)) }
    }

    static func running(_ service: some Service, _ body: () async throws -> Void) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try? await service.run() }
            defer { group.cancelAll() }
            try await body()
        }
    }

    /// Writes each packet on its own, ends the input, and returns all answers.
    func exchange(_ packets: [[UInt8]]) async throws -> [HL7Message] {
        try await frames(packets).map { try HL7Message(parsing: $0) }
    }

    func frames(_ packets: [[UInt8]]) async throws -> [[UInt8]] {
        let connection = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .connect(host: "127.0.0.1", port: port) { channel in
                channel.eventLoop.makeCompletedFuture {
                    try NIOAsyncChannel<ByteBuffer, ByteBuffer>(
                        wrappingChannelSynchronously: channel,
                        configuration: .init(isOutboundHalfClosureEnabled: true))
                }
            }
        return try await connection.executeThenClose { inbound, outbound in
            for packet in packets { try await outbound.write(ByteBuffer(bytes: packet)) }
            outbound.finish()
            var framer = MLLPFramer()
            var answers = [[UInt8]]()
            for try await buffer in inbound {
                answers += framer.take(Array(buffer.readableBytesView)).map(\.bytes)
            }
            return answers
        }
    }

    /// Sends a message that must be answered with a code, and returns the reason given.
    @discardableResult
    func send(
        _ text: String, expecting code: String = "AA", _ place: SourceLocation = #_sourceLocation
    )
        async throws -> String
    {
        let answer = try await exchange([MLLPFramer.framed(Array(text.utf8))]).first?["MSA"]
        let reason = answer?[3].text ?? ""
        #expect(answer?[1].text == code, "\(reason)", sourceLocation: place)
        return reason
    }
}

extension TestPerson {
    /// Plain connections that write as this person.
    var mllp: MLLPSettings {
        var settings = MLLPSettings()
        settings.user = id
        return settings
    }
}
