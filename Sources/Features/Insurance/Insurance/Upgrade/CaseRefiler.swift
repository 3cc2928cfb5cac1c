import CairnKit
import Erasure
import InsuranceContract

/// Migrates the insurer's files of release 0.5.0, every version of which holds the cited records.
///
/// Each file is written to a new record without the cited records, and the old record is erased.
/// Until then `ClaimFile.withoutRecords` hides them from every reader. Each step is idempotent.
struct CaseRefiler: InsurancePart {
    let insurance: InsuranceService

    /// Whether a claim has a record that is yet to be superseded.
    func needsRefiling(_ id: Identifier, _ entry: WireInsuranceEntry) throws -> Bool {
        guard !entry.isPolicy, ledger.isOwn(entry.insurer) else { return false }
        return try store.isUnfiled(id.fileName(isInsurers: true))
            || entry.isInsurersFileErased && store.row(id.refiledName) != nil
    }

    func refile(_ ids: [Identifier]) async throws {
        guard try ClaimsContract.supersedesFiles(state.overlay) else {
            throw NodeError(
                .unavailable,
                "cited records in earlier insurance files are erased after cairn network activate")
        }
        var files = [WireInsuranceErasure]()
        var held = 0
        for id in ids {
            guard let record = try await superseded(id), try state.erasure(of: record) == nil
            else { continue }
            guard try insurance.eraser.isErasable(record) else {
                held += 1
                continue
            }
            var file = WireInsuranceErasure()
            file.id = id.bytes.field
            file.record = record.bytes.field
            file.isInsurers = true
            files.append(file)
        }
        try await insurance.eraser.erase(files) {
            $0.person = access.identity.node.bytes.field
            $0.erase.files = $1
        }
        guard held == 0 else {
            throw NodeError(.conflict, "a legal hold keeps \(held) earlier insurance files")
        }
    }

    /// Completes the new record, and returns the one that is not needed any more.
    private func superseded(_ id: Identifier) async throws -> Identifier? {
        let name = id.fileName(isInsurers: true)
        let turn = await insurance.turns.take([name])
        defer { turn.end() }
        let entry = try await ledger.entry(id)
        let old = try store.row(name)
        guard try !ledger.isErased(entry) else {
            // `eraseFiles` erases the record that is in use.
            let inUse = entry.isInsurersFileErased ? nil : try store.caseName(id)
            return try [name, id.refiledName].filter { $0 != inUse }
                .compactMap { try store.row($0)?.record }.first { try state.erasure(of: $0) == nil }
        }
        guard let old, try state.erasure(of: old.record) == nil else { return nil }
        // The ledger names a file by its version, so the new record needs as many versions as the
        // old one.
        while try store.row(id.refiledName)?.version ?? 0 < old.version {
            guard
                let file: ClaimFile = try await store.read(
                    name, version: entry.fileVersion > 0 ? entry.fileVersion : nil)
            else { throw NodeError(.damaged, "the file of claim \(id) lacks its current version") }
            var write = try store.file(id.refiledName, try file.withoutRecords)
            write.patient = try insurance.citedCopies.subject(
                of: file.submission.insured, at: entry.member)
            try await store.write([write], by: try parties.responsibleOfficer(entry.officer))
        }
        return old.record
    }
}

/// Names the files that still hold an erased record, since they have not been migrated yet.
struct UnmigratedFiles: RemainderSource {
    let service: InsuranceService

    func remainders(after erased: ErasedSet) async throws -> [Remainder] {
        var count = 0
        for (id, entry) in try service.ledger.entries(where: { service.ledger.isOwn($0.insurer) })
        where !entry.isPolicy {
            let name = id.fileName(isInsurers: true)
            guard let row = try service.store.row(name), try service.store.isUnfiled(name) else {
                continue
            }
            var cited = [Identifier]()
            for version in 1...row.version {
                let file: ClaimFile? = try await service.store.read(name, version: version)
                cited += file?.submission.cited.compactMap { Identifier(hex: $0.record) } ?? []
            }
            if !erased.records.isDisjoint(with: cited) { count += 1 }
        }
        guard count > 0 else { return [] }
        return [
            Remainder(
                "cited records in \(Counted.text(count, "insurance file")) of release 0.5.0",
                because: "nobody can read them; they are erased after cairn network activate, "
                    + "unless a legal hold keeps them")
        ]
    }
}

extension CaseStore {
    /// The name of the insurer's file on a claim or policy.
    func caseName(_ id: Identifier) throws -> String {
        let name = id.fileName(isInsurers: true)
        guard let refiled = try row(id.refiledName) else { return name }
        return try refiled.version >= row(name)?.version ?? 0 ? id.refiledName : name
    }

    /// Whether a file is there and has no patient, as those of release 0.5.0.
    func isUnfiled(_ name: String) throws -> Bool {
        try row(name).map { try records.index.subject(of: $0.record) == nil } ?? false
    }
}

extension Identifier {
    var refiledName: String { "refiled-\(self)" }
}

extension ClaimFile {
    /// With the bill in place of the Claim, and citations in place of a patient's records.
    var withoutRecords: ClaimFile {
        get throws {
            var file = self
            let sent = Array(zip(submission.cited, verified))
            let kept = sent.filter { $0.0.isOfDirectory }
            file.submission.cited = kept.map(\.0)
            file.verified = kept.map(\.1)
            file.submission.claim = try submission.claim.billed
            guard submission.evidence == nil else { return file }
            let isWhole = !file.submission.claim.secret.isEmpty
            file.submission.evidence = Evidence(
                claim: isWhole ? nil : Citation(submission.claim),
                cited: sent.filter { !$0.0.isOfDirectory }.map { Citation($0.0) })
            return file
        }
    }
}
