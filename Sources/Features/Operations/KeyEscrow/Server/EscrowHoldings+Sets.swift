import Backup
import BreakGlass
package import CairnKit
import FoundationEssentials
import Glibc

/// Stores the emergency sets of other members' patients. `DIR/keys/sets/MEMBER/ID.set` is the
/// encrypted set, which no single key share decrypts. `ID.part` is this node's key share. For each
/// patient identifier, an index file lists the sets of all patients who have that identifier.
extension EscrowHoldings {
    /// Sets that one identifier leads to.
    private static let sharedMax = 64

    private func sets(_ owner: Identifier) -> String { "\(directory.heldSets)/\(owner)" }

    /// Hashes a patient identifier, so that none is stored on disk in plain text.
    static func name(of identifier: String, at owner: Identifier) -> Digest {
        Domain.emergencyName.digest(owner.bytes, Array(identifier.utf8))
    }

    /// Stores a patient's set, replacing the previous one. A request without a deposit deletes all
    /// of the owner's sets, and one without content deletes this set. Calls for one owner must not
    /// overlap.
    package func take(set bytes: [UInt8], from owner: Identifier) throws {
        let held = try Wire.decode(
            WireHeldSet.self, from: bytes, what: "emergency set", limitBytes: EscrowLimit.setBytes)
        let folder = sets(owner)
        guard held.hasDeposit else { return try endSets(in: folder) }
        guard held.names.count <= EscrowLimit.names else {
            throw NodeError(
                .tooLarge, "the emergency set has more identifiers than a holder accepts")
        }
        let names = try held.names.map { try Digest(field: $0, of: "emergency set") }
        let secret = held.sealed.isEmpty ? nil : opened(held.deposit)
        guard let id = Identifier(held.deposit.deposit), held.deposit.owner == owner.bytes.field,
            held.sealed.isEmpty
                || secret != nil
                    && Digest.sha256([UInt8](held.sealed)).bytes.field == held.deposit.file
        else {
            throw NodeError(
                .badRequest,
                "the emergency set is incomplete, or its key share cannot be decrypted",
                hint: "send it again")
        }
        try requireSpace(bytes.count)
        try FileSystem.makeDirectory(folder, mode: 0o700)
        try EscrowHoldings.changing.withLock { _ in
            try endSet(id, in: folder)
            guard let secret else { return }
            var kept = held
            kept.clearDeposit()
            for path in Set(names).map({ "\(folder)/\($0)" }) {
                try keep(ids(at: path) + [id], at: path)
            }
            try FileSystem.write(Wire.encode(kept), to: "\(folder)/\(id).set", mode: 0o600)
            var holding = WireEscrowHolding()
            holding.deposit = held.deposit
            try EscrowHoldings.keep(holding, secret, at: "\(folder)/\(id).part", identity)
        }
    }

    /// Destroys all sets of a member, starting with their key shares.
    private func endSets(in folder: String) throws {
        guard !FileSystem.isAbsent(folder) else { return }
        for name in try FileSystem.names(in: folder) where name.hasSuffix(".part") {
            try EscrowHoldings.changing.withLock { _ in
                try EscrowHoldings.erase("\(folder)/\(name)")
            }
        }
        FileSystem.removeTree(folder)
    }

    /// Destroys a set, starting with its key share.
    private func endSet(_ id: Identifier, in folder: String) throws {
        let part = "\(folder)/\(id).part"
        let set = "\(folder)/\(id).set"
        if !FileSystem.isAbsent(part) { try EscrowHoldings.erase(part) }
        guard !FileSystem.isAbsent(set) else { return }
        // A damaged set or list must not keep the set from being destroyed.
        let held = FailureLog.attempt("reading an emergency set") { try read(set) }
        for name in held?.names.compactMap({ Digest($0) }) ?? [] {
            let path = "\(folder)/\(name)"
            let all = FailureLog.attempt("listing emergency sets") { try ids(at: path) } ?? []
            if all.contains(id) { try keep(all.filter { $0 != id }, at: path) }
        }
        unlink(set)
        try FileSystem.syncParent(of: set)
    }

    /// The sets that an identifier leads to, the newest last.
    private func ids(at path: String) throws -> [Identifier] {
        if FileSystem.isAbsent(path) { return [] }
        let bytes = try FileSystem.read(
            path, limitBytes: EscrowHoldings.sharedMax * Identifier.size)
        return stride(from: 0, to: bytes.count, by: Identifier.size).compactMap {
            Identifier(bytes[$0..<min($0 + Identifier.size, bytes.count)])
        }
    }

    private func keep(_ ids: [Identifier], at path: String) throws {
        guard !ids.isEmpty else {
            unlink(path)
            return
        }
        try FileSystem.write(
            ids.suffix(EscrowHoldings.sharedMax).flatMap(\.bytes), to: path, mode: 0o600)
    }

    private func read(_ path: String) throws -> WireHeldSet {
        try Wire.decode(
            WireHeldSet.self, from: try FileSystem.read(path, limitBytes: EscrowLimit.setBytes),
            what: "emergency set", limitBytes: EscrowLimit.setBytes)
    }

    /// The sets of a member's patients who have the requested identifier, newest first. There can
    /// be several, since a family may share one number.
    func sets(of wanted: WireWantedPatient, at owner: Identifier) throws -> [Identifier] {
        try EscrowHoldings.changing.withLock { _ in try ids(of: wanted, at: owner) }
    }

    private func ids(of wanted: WireWantedPatient, at owner: Identifier) throws -> [Identifier] {
        var known: Set<Identifier> = []
        return try wanted.values.flatMap { value in
            try ids(at: "\(sets(owner))/\(EscrowHoldings.name(of: value, at: owner))").reversed()
        }.filter { known.insert($0).inserted }
    }

    /// The set that this node holds for a member's patient; `nil` if there is none.
    ///
    /// - Parameter one: which of the identifier's sets to return; `nil` for the newest.
    func set(
        of wanted: WireWantedPatient, at owner: Identifier, _ one: Identifier? = nil
    ) throws -> (held: WireHeldSet, holding: WireEscrowHolding)? {
        let folder = sets(owner)
        return try EscrowHoldings.changing.withLock { _ in
            let all = try ids(of: wanted, at: owner).filter { one == nil || $0 == one }
            guard let id = all.first(where: { !FileSystem.isAbsent("\(folder)/\($0).part") })
            else { return nil }
            return try EscrowHoldings.holding(
                at: "\(folder)/\(id).part", limitBytes: EscrowLimit.messageBytes
            ).map { (try read("\(folder)/\(id).set"), $0) }
        }
    }

    /// Returns an emergency set and this node's key share, encrypted to the request's key. The
    /// caller must already have checked the requester and the reason.
    func answer(_ request: WireEscrowRequest, about wanted: WireWantedPatient) throws -> [UInt8] {
        var answer = WireEscrowAnswer()
        let owner = try Identifier(field: request.owner, of: "request")
        if let (held, holding) = try set(of: wanted, at: owner, Identifier(request.deposit)),
            let deposit = try sealed(holding.deposit, to: request.key)
        {
            answer.kept = 1
            answer.deposits = [deposit]
            answer.sets = [held.sealed]
        }
        return Wire.encode(answer)
    }
}
