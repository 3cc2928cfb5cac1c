@testable import NodeHost
import Compression
import LedgerCore
@testable import PeerAPI
import Testing

@Suite("What travels over a slow link")
struct LinkFormatTests {
    private func member(_ byte: UInt8) throws -> Identifier {
        try #require(Identifier([UInt8](repeating: byte, count: 16)))
    }

    @Test func aStreamExpandsInBoundedPieces() throws {
        let content = [UInt8](repeating: 7, count: 4 << 20)
        var input = try StreamCompressor().compress(content[...])[...]
        #expect(input.count < 1_000)
        let decompressor = StreamDecompressor()
        var sizes = [Int]()
        while let piece = try decompressor.next(from: &input) { sizes.append(piece.count) }
        #expect(sizes.reduce(0, +) == content.count && sizes.max() == 64 << 10)
    }

    /// No frame, and one that asks for a window of 64 MiB.
    @Test(arguments: [[1, 2, 3, 4, 5, 6], [0x28, 0xb5, 0x2f, 0xfd, 0, 0x80]] as [[UInt8]])
    func aBadStreamIsRefused(_ bytes: [UInt8]) {
        var input = bytes[...]
        #expect(throws: StreamCompressionError.self) { try StreamDecompressor().next(from: &input) }
    }

    @Test func theRestOfABlockFollowsTheHeartbeat() throws {
        var reader = BlockStreamReader(resuming: .init(height: 5, bytes: [1, 2], missingBytes: 1))
        #expect(try reader.add([0, 0, 0, 1, 9, 0, 0]) == [[9]])
        #expect(reader.partial?.bytes == [1, 2])
        #expect(try reader.add([0, 1, 3, 0, 0, 0, 1, 4]) == [[1, 2, 3], [4]])
        #expect(reader.partial == nil)
        #expect(throws: MalformedBytes.self) { try reader.add([0x7f, 0, 0, 0]) }
    }

    @Test func partsMayRepeatButLeaveNoGapAndStayTheirMembers() throws {
        let submission = (0..<5_000).map { UInt8($0 % 251) }
        let parts = SubmissionParts()
        let (bytes, first) = SubmissionPart.pack(submission)
        #expect(bytes.count < 500)
        func add(_ range: Range<Int>, of byte: UInt8 = 1) throws -> (Int, [UInt8]?) {
            var part = first
            part.offset = range.lowerBound
            return try parts.add(Array(bytes[range]), as: part, of: try member(byte))
        }
        #expect(try add(0..<100).0 == 100)
        #expect(try add(0..<50).0 == 100)
        #expect(try add(150..<200).0 == 100)
        #expect(try add(100..<200, of: 2).0 == 0)
        #expect(try add(90..<bytes.count).1 == submission)
    }

    @Test func aSubmissionCannotExpandBeyondItsStatedSize() throws {
        let (bytes, first) = SubmissionPart.pack([UInt8](repeating: 7, count: 4 << 20))
        #expect(SubmissionPart(PeerQuery(first.query)) == nil)
        let query = PeerQuery("id=\(first.id)&size=9000&total=\(bytes.count)&offset=0")
        let part = try #require(SubmissionPart(query))
        #expect(throws: MalformedBytes.self) {
            try SubmissionParts().add(bytes, as: part, of: try member(1))
        }
    }
}
