package import CairnKit
import Glibc

/// Patients of whom something was erased, while others may have older emergency sets of theirs: a
/// file for each in `DIR/keys/sets.owed`.
package struct OwedSet: Sendable {
    /// Of the file: the erasure and the patient.
    let name: String
    package let subject: Identifier
    /// Holders that may have an older one; `nil` where nobody was asked yet.
    package var holders: [String]?

    /// The erasure that made it necessary.
    package var erasure: Digest? { Digest(hex: String(name.prefix(2 * Digest.size))) }
}

extension EscrowFiles {
    /// How far this member's emergency sets are handed out; `nil` where nobody has any.
    package func sets() throws -> WireSetsState? {
        try read(directory.setsState, WireSetsState.self)
    }

    package func keep(_ sets: WireSetsState) throws {
        try FileSystem.write(Wire.encode(sets), to: directory.setsState, mode: 0o600)
    }

    /// Nobody has any set any more.
    package func endSets() throws {
        unlink(directory.setsState)
        FileSystem.removeTree(directory.setsOwed)
        try FileSystem.syncParent(of: directory.setsState)
    }

    /// Has patients' sets go out anew, before it is forgotten here whose the erased records were.
    package func owe(_ subjects: Set<Identifier>, for erasure: Digest) throws {
        guard !subjects.isEmpty, try sets() != nil else { return }
        try FileSystem.makeDirectory(directory.setsOwed, mode: 0o700)
        for subject in subjects {
            try FileSystem.write(
                [], to: "\(directory.setsOwed)/\(erasure)-\(subject)", mode: 0o600)
        }
    }

    package func owed() throws -> [OwedSet] {
        guard !FileSystem.isAbsent(directory.setsOwed) else { return [] }
        return try FileSystem.names(in: directory.setsOwed).compactMap { name in
            guard let subject = Identifier(hex: String(name.suffix(2 * Identifier.size))) else {
                return nil
            }
            let text = try FileSystem.read(
                "\(directory.setsOwed)/\(name)", limitBytes: EscrowLimit.messageBytes)
            let holders = String(decoding: text, as: UTF8.self).split(separator: "\n")
            return OwedSet(
                name: name, subject: subject, holders: text.isEmpty ? nil : holders.map(String.init)
            )
        }
    }

    /// Notes who may still have an older set; with nobody left, it is done.
    package func keep(_ owed: OwedSet) throws {
        let path = "\(directory.setsOwed)/\(owed.name)"
        guard let holders = owed.holders, !holders.isEmpty else {
            unlink(path)
            return try FileSystem.syncParent(of: path)
        }
        try FileSystem.write(
            Array(holders.joined(separator: "\n").utf8), to: path, mode: 0o600)
    }

    /// Whether no older emergency set opens of anybody of whom something was erased: one part alone
    /// says nothing.
    func hasEndedOlderSets() throws -> Bool {
        if try sets() == nil { return true }
        return try owed().allSatisfy { $0.holders.map { $0.count < 2 } ?? false }
    }
}
