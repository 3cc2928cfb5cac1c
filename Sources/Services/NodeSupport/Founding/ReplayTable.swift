import Glibc
package import Identity
import LedgerCore
import Synchronization

/// `DIR/keys/replays`: accepted future-dated signatures, so that none can be replayed after a
/// restart.
///
/// A file of fixed size, so that a full disk cannot stop it: slots of 56 bytes, each the second of
/// `created` (8, big-endian), who signed (32) and the nonce (16); a slot whose second is past is
/// free. A slot torn by a power cut names some other second or nonce and does no harm.
package final class ReplayTable: Sendable {
    /// Enough for five minutes at some dozens a second: workstations with a fast clock sign a few
    /// requests a second, and applications one assertion per token.
    package static let slotsStandard = 16_384
    private static let slotBytes = 56

    private struct State {
        let descriptor: Int32
        /// The second that each slot holds, and who signed.
        var seconds: [Int64]
        var signers: [Digest]
        var next = 0

        /// A free slot; `nil` if there is none or the signer already holds a quarter of them, so
        /// that one signer cannot lock others out.
        func slot(for signer: Digest, nowSeconds: Int64) -> Int? {
            let isFree: (Int) -> Bool = { seconds[$0] < nowSeconds }
            let own = seconds.indices.count { !isFree($0) && signers[$0] == signer }
            guard own < seconds.count / 4 else { return nil }
            let start = next % seconds.count
            return (start..<seconds.count).first(where: isFree)
                ?? (0..<start).first(where: isFree)
        }
    }

    private let state: Mutex<State>
    /// The unexpired entries found at startup.
    package let remembered: [ReplayGuard.Remembered]

    /// Opens the table, made where it is missing. Slots from before `startSeconds` are free.
    ///
    /// - Parameter slots: at least 4.
    package init(
        path: String, startSeconds: Int64, slots: Int = ReplayTable.slotsStandard
    ) throws {
        let size = slots * ReplayTable.slotBytes
        var bytes =
            FileSystem.exists(path) ? try FileSystem.read(path, limitBytes: size) : []
        if bytes.count != size {
            bytes += [UInt8](repeating: 0, count: size - bytes.count)
            try FileSystem.write(bytes, to: path, mode: 0o600)
        }
        let descriptor = open(path, O_WRONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw NodeError(
                .damaged, "cannot open \(path)", hint: "check that this user may write there")
        }
        let entries = stride(from: 0, to: size, by: ReplayTable.slotBytes).map {
            ReplayTable.entry(bytes[$0..<$0 + ReplayTable.slotBytes])
        }
        remembered = entries.compactMap { $0 }.filter { $0.created >= startSeconds }
        state = Mutex(
            State(
                descriptor: descriptor, seconds: entries.map { $0?.created ?? 0 },
                signers: entries.map { $0?.signer ?? .zero }))
    }

    deinit { state.withLock { _ = close($0.descriptor) } }

    /// Makes an entry durable. Throws `NodeError.busy` where its signer has no room.
    package func keep(_ entry: ReplayGuard.Remembered, nowSeconds: Int64) throws {
        try state.withLock { state in
            guard let slot = state.slot(for: entry.signer, nowSeconds: nowSeconds) else {
                throw NodeError(.busy, "too many requests have a signature dated in the future")
            }
            let bytes = ReplayTable.bytes(entry)
            let written = pwrite(
                state.descriptor, bytes, bytes.count, off_t(slot * ReplayTable.slotBytes))
            guard written == bytes.count, fdatasync(state.descriptor) == 0 else {
                throw NodeError(.busy, "cannot record a future-dated request for replay protection")
            }
            state.seconds[slot] = entry.created
            state.signers[slot] = entry.signer
            state.next = slot + 1
        }
    }

    private static func bytes(_ entry: ReplayGuard.Remembered) -> [UInt8] {
        let second = UInt64(clamping: entry.created)
        return (0..<8).map { UInt8(truncatingIfNeeded: second >> (56 - 8 * UInt64($0))) }
            + entry.signer.bytes + entry.nonce.bytes
    }

    private static func entry(_ bytes: ArraySlice<UInt8>) -> ReplayGuard.Remembered? {
        let start = bytes.startIndex
        let second = bytes[start..<start + 8].reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        guard second > 0, let signer = Digest(bytes[start + 8..<start + 40]),
            let nonce = Identifier(bytes[start + 40..<start + 56])
        else { return nil }
        return .init(signer: signer, nonce: nonce, created: Int64(clamping: second))
    }
}
