import ChainStore
import Contracts
import Glibc
package import LedgerCore
import NodeSupport
import Synchronization

/// What a passkey said of itself until now. Two devices with one key count by themselves, and so
/// say the same count for different things one day (W3C WebAuthn Level 3, section 7.2).
package struct PasskeyHistory: Sendable {
    /// Stamps reach a node in another order than they were made in: so many of the last counts may
    /// still come.
    private static let window: UInt32 = 64

    /// Whether something did not go on from what was said before.
    package private(set) var isDoubted: Bool
    /// Whether it may move between devices, as it said first: that never changes.
    private var isMovable: Bool?
    private var newest: UInt32
    /// What was signed under each of the last counts, at the count's remainder: the beginning of
    /// its digest, and 0 where nothing was.
    private var signed: [UInt32]

    /// Of a passkey that has said nothing yet.
    package init() {
        isDoubted = false
        newest = 0
        signed = [UInt32](repeating: 0, count: Int(PasskeyHistory.window))
    }

    /// Reads what `numbers` gave; zeros are a new one.
    fileprivate init(_ numbers: [UInt32]) {
        isDoubted = numbers[0] != 0
        if numbers[1] != 0 { isMovable = numbers[1] == 2 }
        newest = numbers[2]
        signed = Array(numbers[3...])
    }

    /// As it is kept.
    fileprivate var numbers: [UInt32] {
        let movable: UInt32 = isMovable.map { $0 ? 2 : 1 } ?? 0
        return [isDoubted ? 1 : 0, movable, newest] + signed
    }

    /// Takes an answer whose signature holds.
    ///
    /// - Returns: whether it goes on from those before; the same one does, however often it comes.
    package mutating func take(_ answer: EStamp.WebAuthnEvidence) -> Bool {
        let isGood = goesOn(answer)
        if !isGood { isDoubted = true }
        return isGood
    }

    private mutating func goesOn(_ answer: EStamp.WebAuthnEvidence) -> Bool {
        // The page's domain (32 bytes), flags, the count (4, big-endian).
        let data = answer.authenticatorData
        guard data.count >= 37 else { return false }
        let mayMove = data[32] & 0b0000_1000 != 0
        let hasMoved = data[32] & 0b0001_0000 != 0
        guard mayMove || !hasMoved, mayMove == (isMovable ?? mayMove) else { return false }
        isMovable = mayMove
        let count = PasskeyHistory.number(data[33..<37])
        // Those that move between devices count nothing.
        guard count > 0 else { return newest == 0 }
        let window = PasskeyHistory.window
        if count > newest {
            for step in 0..<min(count - newest, window) { signed[Int((count - step) % window)] = 0 }
            newest = count
        }
        let place = Int(count % window)
        let mark = PasskeyHistory.number(Digest.sha256(answer.signedBytes).bytes[..<4]) | 1
        guard newest - count < window, signed[place] == 0 || signed[place] == mark else {
            return false
        }
        signed[place] = mark
        return true
    }

    /// Big-endian.
    private static func number(_ bytes: ArraySlice<UInt8>) -> UInt32 {
        bytes.reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
    }
}

/// `DIR/passkeys`: the history of each passkey that was used at this node, in a small file.
///
/// Nobody waits for the disk: a power cut takes the last seconds along, and with them the sign of
/// one copy at most. What cannot be read or written raises no doubt.
package final class PasskeyTable: Sendable {
    private let folder: String
    private let turn = Mutex(())

    /// - Parameter folder: is there.
    package init(_ folder: String) { self.folder = folder }

    /// Takes an answer whose signature holds under a key of the ledger.
    ///
    /// - Returns: whether it goes on from those before; where not, the key may have been copied.
    @discardableResult
    package func take(_ answer: EStamp.WebAuthnEvidence, of key: Digest) -> Bool {
        turn.withLock { _ -> Bool in
            let descriptor = open("\(folder)/\(key)", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
            guard descriptor >= 0 else { return true }
            defer { close(descriptor) }
            var history = PasskeyTable.history(descriptor)
            let isGood = history.take(answer)
            let numbers = history.numbers
            _ = pwrite(descriptor, numbers, numbers.count * MemoryLayout<UInt32>.size, 0)
            return isGood
        }
    }

    /// Whether a passkey may have been copied.
    package func isDoubted(_ key: Digest) -> Bool {
        let descriptor = open("\(folder)/\(key)", O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return PasskeyTable.history(descriptor).isDoubted
    }

    private static func history(_ descriptor: Int32) -> PasskeyHistory {
        var numbers = PasskeyHistory().numbers
        _ = pread(descriptor, &numbers, numbers.count * MemoryLayout<UInt32>.size, 0)
        return PasskeyHistory(numbers)
    }
}

extension LedgerEngine {
    /// Why a transaction is not handed in although its stamps hold: a passkey among them may have
    /// been copied. It can still take itself away.
    func doubt(about transaction: UnverifiedTransaction) -> NodeError? {
        // Anybody can hand in once more what the ledger shows: that says nothing of a key.
        guard transaction.stamps.contains(where: { $0.webauthn != nil }),
            (try? state.store.transaction(transaction.id)) == nil
        else { return nil }
        let doubted = transaction.stamps.filter { stamp in
            stamp.webauthn.map { !passkeys.take($0, of: stamp.key) } ?? false
        }
        guard !doubted.isEmpty else { return nil }
        let removed = LedgerEngine.removedKey(transaction.intent)
        guard doubted.contains(where: { $0.key != removed }) else { return nil }
        return NodeError(
            .forbidden,
            "this passkey may have been copied: its counter or flags conflict with earlier use",
            hint: "try again; if it still fails, enrol another key and remove this one under "
                + "“Your keys”"
        )
    }

    private static func removedKey(_ intent: Intent) -> Digest? {
        guard intent.contract == Contracts.Name.people.rawValue,
            let command = try? Wire.decode(
                WirePeopleCommand.self, from: intent.command, what: "command",
                limitBytes: WireLimit.intentBytes)
        else { return nil }
        return Digest(command.revokeKey.key)
    }
}
