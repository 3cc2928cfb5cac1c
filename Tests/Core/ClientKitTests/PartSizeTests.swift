import Testing

@testable import ClientKit

/// The size of the parts of a file upload.
struct PartSizeTests {
    @Test func partSizeAdaptsToThroughput() {
        var size = PartSize()
        for _ in 0..<4 { size.note(took: .seconds(1)) }
        #expect(size.bytes == PartSize.most)
        size.note(took: .seconds(20))
        #expect(size.bytes == PartSize.most)
        size.note(took: .seconds(100))
        #expect(size.bytes == PartSize.most / 2)
        // What breaks off again and again gets through in the end.
        for _ in 0..<10 { size.noteFailure() }
        #expect(size.bytes == PartSize.least)
    }
}
