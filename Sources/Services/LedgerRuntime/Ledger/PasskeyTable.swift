import ChainStore
import Contracts
import Glibc
package import LedgerCore
import NodeSupport
import Synchronization

/// A passkey's past counters and flags, for clone detection. Two devices with one key count
/// separately, so they eventually reuse a count (W3C WebAuthn Level 3, section 7.2).
package struct PasskeyHistory: Sendable {
    /// How many recent counts are still accepted, since signatures arrive out of order.
    private static let window: UInt32 = 64

    /// Whether an assertion has contradicted the history.
    package private(set) var isDoubted = false
    /// The backup eligibility flag as first seen; it must never change.
    private var isMovable: Bool?
    private var newest: UInt32 = 0
    /// A digest prefix of what was signed under each recent count, indexed by count modulo
    /// `window`; 0 if unused.
    private var signed = [UInt32](repeating: 0, count: Int(PasskeyHistory.window))

    /// The history of an unused passkey.
    package init() {}

    /// Decodes `numbers`; all zeros is an unused passkey.
    fileprivate init(_ numbers: [UInt32]) {
        isDoubted = numbers[0] != 0
        if numbers[1] != 0 { isMovable = numbers[1] == 2 }
        newest = numbers[2]
        signed = Array(numbers[3...])
    }

    /// The stored form.
    fileprivate var numbers: [UInt32] {
        let movable: UInt32 = isMovable.map { $0 ? 2 : 1 } ?? 0
        return [isDoubted ? 1 : 0, movable, newest] + signed
    }

    /// Records an assertion whose signature is valid.
    ///
    /// - Returns: whether it is consistent with the history; an exact repeat is.
    package mutating func take(_ answer: EStamp.WebAuthnEvidence) -> Bool {
        let isGood = goesOn(answer)
        if !isGood { isDoubted = true }
        return isGood
    }

    private mutating func goesOn(_ answer: EStamp.WebAuthnEvidence) -> Bool {
        // The relying party id hash (32 bytes), flags, the count (4, big-endian).
        let data = answer.authenticatorData
        guard data.count >= 37 else { return false }
        let mayMove = data[32] & 0b0000_1000 != 0
        let hasMoved = data[32] & 0b0001_0000 != 0
        guard mayMove || !hasMoved, mayMove == (isMovable ?? mayMove) else { return false }
        isMovable = mayMove
        let count = PasskeyHistory.number(data[33..<37])
        // Synced passkeys always report 0.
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

/// `DIR/passkeys`: the history of each passkey used at this node, in a small file.
///
/// Not synced: a power cut loses the last seconds, and at most the evidence of one clone. I/O
/// errors raise no suspicion.
package final class PasskeyTable: Sendable {
    private let folder: String
    private let turn = Mutex(())

    /// - Parameter folder: must exist.
    package init(_ folder: String) { self.folder = folder }

    /// Records an assertion that is validly signed by a key on the ledger.
    ///
    /// - Returns: whether it is consistent with the history; if not, the key may be cloned.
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
    /// The error for a validly signed transaction whose passkey may be cloned. Such a key may still
    /// revoke itself.
    func doubt(about transaction: UnverifiedTransaction) throws -> NodeError? {
        // Anybody can resubmit an accepted transaction, so that is no sign of cloning.
        guard transaction.stamps.contains(where: { $0.webauthn != nil }),
            try state.place(of: transaction.id) == nil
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
            let command = WirePeopleCommand(command: intent.command)
        else { return nil }
        return Digest(command.revokeKey.key)
    }
}
