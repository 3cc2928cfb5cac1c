import LedgerCore
import LedgerRuntime
@testable import NodeTestSupport
import Testing

@Suite("Copied passkeys", .features) struct PasskeyTableTests {
    private static let verified: UInt8 = 0b0000_0101
    private static let movable: UInt8 = 0b0000_1000
    private static let moved: UInt8 = 0b0001_0000

    /// What a device says of something that it is asked to sign.
    private static func answer(
        _ count: UInt32, to asked: String = "", flags: UInt8 = 0
    ) -> EStamp.WebAuthnEvidence {
        let counted = withUnsafeBytes(of: count.bigEndian) { [UInt8]($0) }
        return EStamp.WebAuthnEvidence(
            authenticatorData: [UInt8](repeating: 0, count: 32) + [verified | flags] + counted,
            clientDataJSON: Array(asked.utf8))
    }

    @Test func signatureCountersMayBeReorderedButNotReused() {
        var history = PasskeyHistory()
        let counts: [UInt32] = [1_000, 1_002, 1_001, 1_001, 1_064, 1_003]
        let taken = counts.map { history.take(Self.answer($0)) }
        #expect(taken == [true, true, true, true, true, true])
        #expect(!history.isDoubted)
        let again = history.take(Self.answer(1_001, to: "something else"))
        #expect(!again && history.isDoubted)
        // 64 behind the newest, and one that counts no more.
        let former = [1_000, 0].map { history.take(Self.answer($0)) }
        #expect(former == [false, false])
        // Far ahead, what stood in the same places is forgotten.
        let last = UInt32.max
        let ahead = [5_000, 4_937, last, last - 63, last - 64].map {
            history.take(Self.answer($0, to: "something else"))
        }
        #expect(ahead == [true, true, true, true, false])
    }

    @Test func syncedPasskeysNeedNoCounterAndKeepBackupEligibility() {
        var history = PasskeyHistory()
        let moving = [Self.movable, Self.movable | Self.moved, Self.movable].map {
            history.take(Self.answer(0, to: "\($0)", flags: $0))
        }
        #expect(moving == [true, true, true])
        let fixed = history.take(Self.answer(0))
        #expect(!fixed)

        var other = PasskeyHistory()
        let answers = [Self.moved, 0, Self.movable].map {
            other.take(Self.answer(1, flags: $0))
        }
        #expect(answers == [false, true, false])
    }

    @Test func counterHistorySurvivesARestart() throws {
        let folder = try TestFolder()
        let key = Digest.sha256([1])
        let other = Digest.sha256([2])
        #expect(PasskeyTable(folder.path).take(Self.answer(7, to: "one"), of: key))
        let table = PasskeyTable(folder.path)
        #expect(table.take(Self.answer(7, to: "one"), of: key))
        #expect(!table.isDoubted(key))
        #expect(!table.take(Self.answer(7, to: "another"), of: key))
        #expect(table.take(Self.answer(7, to: "another"), of: other))
        #expect(PasskeyTable(folder.path).isDoubted(key))
        #expect(!PasskeyTable(folder.path).isDoubted(other))
    }
}
