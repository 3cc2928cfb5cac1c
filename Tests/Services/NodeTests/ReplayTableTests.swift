import Identity
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import Testing

@Suite("Signatures ahead of their time", .features) struct ReplayTableTests {
    /// A client that authenticates constantly does not lock others out.
    @Test func oneSignerCannotFillTheReplayTable() throws {
        let folder = try TestFolder()
        let table = try ReplayTable(path: folder.path + "/replays", startSeconds: 1, slots: 8)
        var random = SystemRandomNumberGenerator()
        func keep(_ signer: String, nowSeconds: Int64 = 100) throws {
            let entry = ReplayGuard.Remembered(
                signer: .sha256(Array(signer.utf8)), nonce: Identifier(using: &random),
                created: nowSeconds + 300)
            try table.keep(entry, nowSeconds: nowSeconds)
        }
        for _ in 0..<2 { try keep("one") }
        #expect(throws: NodeError.self) { try keep("one") }
        try keep("another")
        // What is past makes room.
        try keep("one", nowSeconds: 401)
    }
}
