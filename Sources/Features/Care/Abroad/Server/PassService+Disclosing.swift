import CairnKit
import FHIROperations
import FoundationEssentials
import Glibc
import Portal
import Sharing

/// Each member decides, audits and tracks what leaves of its own records.
extension PassService {
    func answer(_ request: PartRequest, for copy: Identifier, _ grant: PassGrant) async throws
        -> PartAnswer
    {
        try access.services[ShareExchange.self].disclosures.requireAllObjections()
        var answer = PartAnswer(member: access.member)
        let sent = try copies.read(grant.scope.id)?.first { $0.record == copy && !$0.isRecalled }
        func export(_ record: Identifier) throws -> VersionRow {
            guard sent?.sources.contains(record) == true, let found = try grant.covered(record),
                try grant.reader.authorize(.export, found, .export)
            else { throw NodeError(.notFound, "the summary has no such record") }
            return found.row
        }
        let persons = try await personIDs(grant)
        func mayLeave(_ bytes: [UInt8]) -> Bool {
            persons.allSatisfy { Data(bytes).offset(of: $0) == nil }
        }
        switch request {
        case .confirm: guard sent != nil else { throw Self.refusal }
        case .summary(let known):
            let summary = try await summary(grant, into: copy).withholding(persons)
            if summary.fingerprint != known { answer.summary = summary }
            answer.hasLostRecords = try access.services.all((any RecordLossSource).self).contains {
                try $0.unreviewedLoss(ofSubject: grant.account.subject) != nil
            }
            // The copy is tracked now, so no erasure can miss it from here on.
            for entry in summary.entries {
                guard let found = try grant.covered(entry.record) else {
                    throw NodeError(
                        .unavailable, "the records have just changed", hint: "try again")
                }
                answer.classes |= found.data.sensitivity.bits
                if answer.summary != nil { _ = try grant.reader.authorize(.export, found, .export) }
            }
        case .proofs(let records):
            answer.proofs = try await RecordProofs(
                of: records.prefix(RecordProofs.countMax).map(export), at: node, mayOpen: mayLeave)
        case .proofFile(let record):
            let proof = try await node.proofs.proof(
                of: record, version: export(record).version, opening: true)
            if mayLeave(proof) { answer.proofFile = Data(proof) }
        }
        try await grant.reader.trail.settle(grant.reader.request)
        return answer
    }

    /// The patient's and the signer's ids on this ledger, as text and as the bytes that name a
    /// transaction's author. They stay in this network.
    private func personIDs(_ grant: PassGrant) async throws -> Set<Data> {
        let patient = try await access.records.open(grant.patient.row, for: .rule).parsed()
        let persons = patient.identifiers.compactMap(\.person) + [grant.account.person]
        return Set(persons.flatMap { [Data("\($0)".utf8), Data($0.bytes)] })
    }

    private func summary(_ grant: PassGrant, into copy: Identifier) async throws -> SummaryExtract {
        let summary = try await SummaryExtract(
            of: grant.reader.read(type: "Patient", id: grant.patient.row.fhirID), grant.reader,
            base: "https://\(access.member).invalid/fhir", gap: Self.caveat
        ) { try grant.covered($0.row.record) != nil }
        // A member's name alone can reveal an illness whose records are withheld.
        guard
            try grant.delegation == nil
                || summary.tables(Cultures(access.services)).contains(where: { !$0.rows.isEmpty })
        else { throw Self.refusal }
        try track(copy, grant) { $0.sources.formUnion(summary.entries.map(\.record)) }
        return summary
    }

    /// Durably records what is about to be disclosed.
    func track(_ record: Identifier, _ grant: PassGrant, _ change: (inout RemoteCopy) -> Void)
        throws
    {
        let scope = grant.scope
        let erased = try receipts.read(scope.id)?.count ?? 0
        try copies.update(scope.id) { all in
            let others = (all ?? []).filter { $0.record != record }
            var copy =
                all?.first { $0.record == record }
                ?? RemoteCopy(
                    provider: scope.provider, visitor: scope.visitor, record: record,
                    delegation: grant.delegation, sources: [grant.patient.row.record])
            guard !copy.isRecalled, others.count + erased < RemoteCopy.perPassMax else {
                throw NodeError(
                    .conflict, "the patient's provider has recalled this copy",
                    hint: "enter the code again in a moment, or ask for a new pass")
            }
            change(&copy)
            all = others + [copy]
        }
        queue.add(scope.id)
    }
}

extension SummaryExtract {
    /// This extract with every occurrence of the given hexadecimal ids replaced by zeros.
    fileprivate func withholding(_ ids: Set<Data>) throws -> SummaryExtract {
        var json = try JSONEncoder().encode(self)
        for id in ids {
            var start = json.startIndex
            while let offset = json[start...].offset(of: id) {
                start += offset + id.count
                json.replaceSubrange(
                    start - id.count..<start, with: id.map { _ in UInt8(ascii: "0") })
            }
        }
        return try JSONDecoder().decode(Self.self, from: json)
    }
}

extension Data {
    /// The distance to the first occurrence. The generic search is too slow for a whole summary.
    func offset(of part: Data) -> Int? {
        let wanted = [UInt8](part)
        return withUnsafeBytes { (whole: UnsafeRawBufferPointer) -> Int? in
            guard let start = whole.baseAddress, let first = wanted.first else { return nil }
            let end = whole.count - wanted.count + 1
            var offset = 0
            while offset < end, let found = memchr(start + offset, Int32(first), end - offset) {
                offset = UnsafeRawPointer(found) - start
                if memcmp(found, wanted, wanted.count) == 0 { return offset }
                offset += 1
            }
            return nil
        }
    }
}
