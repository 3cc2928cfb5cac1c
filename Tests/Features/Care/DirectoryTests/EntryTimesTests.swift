import AccessAudit
import Crypto
@testable import Directory
import LedgerCore
@testable import NodeSupport
@testable import NodeTestSupport
import Testing
import Vault
import struct LedgerCore.Digest

/// Last-modified times of directory entries.
@Suite("Times of the directory", .features) struct EntryTimesTests {
    /// Also after a restart, and with a clock that was set back.
    @Test func changeTimesAreLaterThanEveryEarlierResponse() throws {
        let folder = try TestFolder()
        let key = SymmetricKey(size: .bits256)
        func open(atMs nowMs: UInt64, _ keys: SymmetricKey...) -> EntryTimes {
            EntryTimes(
                folder.path + "/directory", AccessSeal(network: .zero) { keys }, clock: { nowMs })
        }
        let first = Identifier.random()
        let second = Identifier.random()
        let old = Digest.sha256([1])
        let new = Digest.sha256([2])
        let before = open(atMs: 1_000, key)
        let begun = try before.note("Practitioner", [first: old, second: old])
        #expect(begun == [first: 1_000, second: 1_000])
        let answerMs = before.answerMs

        let after = open(atMs: 0, key)
        let changed = try after.note("Practitioner", [first: new, second: old])
        #expect(changed[second] == 1_000)
        let changedMs = try #require(changed[first])
        #expect(answerMs < changedMs && changedMs < after.answerMs)

        // Whoever made a copy while it was gone hears of it.
        _ = try after.note("Practitioner", [first: new])
        #expect(after.ids(of: "Practitioner") == [first, second], "it may be gone for good")
        let back = try after.note("Practitioner", [first: new, second: old])
        #expect(back[first] == changedMs && back[second] == changedMs + 2)

        // What does not open is as good as lost, and then all is new.
        let lost = open(atMs: 5_000, SymmetricKey(size: .bits256))
        #expect(try lost.note("Practitioner", [first: new]) == [first: 5_000])
    }
}
