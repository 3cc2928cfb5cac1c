import FoundationEssentials
import KeyValue
package import LedgerCore
import SwiftProtobuf

/// An erasure whose keys are destroyed and whose ciphertext awaits deletion.
package struct ErasureWork: Sendable {
    package let erasure: LedgerCore.Digest
    /// Opaque state that the caller needs to resume.
    package let plan: [UInt8]
    /// Packs that held erased versions, without their entries.
    let packs: [PackRecord]

    /// The names of the packs' fragments, by backend.
    package var fragments: [(provider: String, names: [LedgerCore.Digest])] {
        let all = packs.flatMap(\.fragments)
        return Set(all.map(\.provider)).sorted().map { provider in
            (provider, all.filter { $0.provider == provider }.map(\.digest))
        }
    }
}

extension Keystore {
    private static let workKind: UInt8 = 11

    static func workKey(_ erasure: Digest) -> [UInt8] { [workKind] + erasure.bytes }

    /// Erasures that are not finished.
    func works() throws -> [ErasureWork] {
        var works: [ErasureWork] = []
        var isSound = true
        try vaultErrors {
            try store.scan(prefix: [Self.workKind]) { key, value in
                let work = ErasureWork(key: [UInt8](key.dropFirst()), row: [UInt8](value))
                work.map { works.append($0) }
                isSound = isSound && work != nil
                return .continue
            }
        }
        guard isSound else {
            throw VaultError.damaged(
                place: store.path, reason: "the row of an erasure is malformed")
        }
        return works
    }

    /// Notes that nothing is left to do for an erasure.
    func finish(_ work: ErasureWork) throws {
        var batch = WriteBatch()
        batch.delete(Self.workKey(work.erasure))
        try vaultErrors { try store.write(batch, durable: true) }
    }
}

extension ErasureWork {
    var row: [UInt8] {
        get throws {
            var wire = WireErasureWork()
            wire.plan = .init(plan)
            wire.packs = packs.map(\.withoutEntries.wire)
            return try wire.serializedBytes()
        }
    }

    fileprivate init?(key: [UInt8], row: [UInt8]) {
        guard let erasure = Digest(key), let wire = try? WireErasureWork(serializedBytes: row),
            wire.unknownFields.data.isEmpty
        else { return nil }
        self.erasure = erasure
        plan = [UInt8](wire.plan)
        packs = wire.packs.compactMap(PackRecord.init)
        guard packs.count == wire.packs.count else { return nil }
    }
}
