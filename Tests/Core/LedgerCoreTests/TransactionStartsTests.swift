import LedgerCore
import Testing

/// Where transactions lie in a block's bytes.
@Suite("Starts of transactions") struct TransactionStartsTests {
    private static func submission(_ nonces: Range<UInt64>, by node: UInt64) throws -> Submission {
        try Submission(
            network: .zero, node: Samples.identifier(node),
            transactions: nonces.map { try Samples.transaction(nonce: $0) },
            signingWith: TestKeys.ed25519(9))
    }

    /// A block of these submissions, and what does not decode between them.
    private static func block(_ submissions: [Submission]) throws -> Block {
        let entries: [[UInt8]] = submissions.flatMap { [[], [1], $0.bytes, [0x12, 9, 1]] }
        return Block(
            headerBytes: Samples.header().bytes,
            batchBytes: Batch(timeMs: 1 << 40, seal: .begin, submissions: entries).bytes,
            refusals: [.init(index: 1, reason: "duplicate")])
    }

    @Test func eachTransactionIsFoundWithItsNode() throws {
        let submissions = try [
            TransactionStartsTests.submission(1..<2, by: 21),
            TransactionStartsTests.submission(2..<150, by: 22),
            TransactionStartsTests.submission(150..<153, by: 23),
        ]
        let block = try TransactionStartsTests.block(submissions)
        let all = submissions.flatMap { one in one.transactions.map { ($0, one.node) } }
        let starts = TransactionStarts(block, sizes: all.map(\.0.bytes.count))
        let bytes = block.bytes
        for (index, (transaction, node)) in all.enumerated() {
            let place = try #require(starts.place(of: index))
            let value = try #require(WireFields.value(at: place.length, of: bytes))
            #expect(Array(bytes[value]) == transaction.bytes)
            #expect(Identifier(bytes[place.node]) == node)
        }
        #expect(starts.place(of: all.count) == nil)
        #expect(starts.place(of: -1) == nil)
        let header = try #require(WireFields.value(at: 1, of: bytes))
        #expect(Array(bytes[header]) == block.headerBytes)
    }

    @Test func ofAnotherBlockNothingIsKnown() throws {
        let submission = try TransactionStartsTests.submission(1..<5, by: 21)
        let block = try TransactionStartsTests.block([submission])
        let sizes = submission.transactions.map(\.bytes.count)
        for others in [sizes + [7], [], [7], sizes.map { $0 + 1 }] {
            #expect(TransactionStarts(block, sizes: others) == .unknown, "\(others)")
        }
        #expect(TransactionStarts.unknown.place(of: 0) == nil)
    }

    /// Whatever the bytes are, it ends, and stays within them.
    @Test func framingOfAnythingIsWalked() {
        for bytes: [UInt8] in [
            [], [0x0a], [0x0a, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1], [0x0b],
            [0x08, 0x80], [0x0a, 2, 1], .init(repeating: 0x80, count: 40),
        ] {
            bytes.withUnsafeBytes {
                var fields = WireFields($0)
                #expect(fields.next() == nil)
            }
        }
        #expect(WireFields.value(at: 3, of: [1]) == nil)
    }
}
