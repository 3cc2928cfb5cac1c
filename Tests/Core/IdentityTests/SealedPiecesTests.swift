import LedgerCore
import Testing

@testable import Identity

/// Envelopes around content that comes in pieces.
@Suite struct SealedPiecesTests {
    private let wallet: Wallet

    init() throws {
        wallet = try Wallet(
            network: .sha256([1]), person: .test(1), member: nil, label: "x", server: nil,
            keys: [.generate()])
    }

    /// - Parameter promised: how many bytes are said to come.
    private func seal(_ content: [UInt8], promised: Int) async throws -> [UInt8] {
        let pieces = AsyncStream<[UInt8]> { stream in
            for start in stride(from: 0, to: content.count, by: 50_001) {
                stream.yield(Array(content[start..<min(start + 50_001, content.count)]))
            }
            stream.finish()
        }
        let sealed = try SealedPieces(
            pieces, contentBytes: promised, to: [try SealingCard(wallet)])
        var bytes = [UInt8]()
        for try await piece in sealed { bytes += piece }
        #expect(bytes.count == sealed.lengthBytes)
        return bytes
    }

    @Test(arguments: [0, 1, 65_536, 65_537, 200_000])
    func theyOpenLikeAnyEnvelope(_ size: Int) async throws {
        let content = (0..<size).map { UInt8(truncatingIfNeeded: $0 &* 7 + $0 >> 9) }
        var rest = try await seal(content, promised: size)[...]
        var opened = [UInt8]()
        try Envelope.open(with: wallet) { count in
            defer { rest = rest.dropFirst(count) }
            return Array(rest.prefix(count))
        } write: {
            opened += $0
        }
        #expect(opened == content)
    }

    @Test(arguments: [9, 11])
    func contentOfAnotherSizeIsNotSealed(_ promised: Int) async {
        await #expect(throws: EnvelopeFault.contentChanged) {
            try await seal([UInt8](repeating: 1, count: 10), promised: promised)
        }
    }
}
