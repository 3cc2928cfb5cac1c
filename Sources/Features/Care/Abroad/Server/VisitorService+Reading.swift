import BridgesContract
import CairnKit
import FHIROperations
import FoundationEssentials

extension SummaryExtract.Entry {
    /// A Patient's proof would reveal the patient's id on the other ledger, so the member that
    /// holds the Patient vouches for it instead.
    var isPatient: Bool { reference.hasPrefix("Patient/") }
}

extension VisitorService {
    /// The records that one read may show. Each member has audited the read of its own part.
    struct Reading {
        let admission: PassCall.Admission
        /// Each member's part, with the member's name. The home member's part comes first.
        var parts: [(name: String, part: Visitor.Part)] = []
        /// The members that did not answer.
        var silent: [String] = []
        /// The members that have lost records.
        var restored: [String] = []
    }

    private enum Outcome: Sendable {
        case part(Visitor.Part, isChanged: Bool, hasLoss: Bool)
        case silent(Identifier?)
        case withheld
    }

    /// No patient has this many providers.
    private static let partsMax = 64
    static let unconfirmed = NodeError(
        .conflict, "the patient's provider sent a proof that the bridge's keys do not confirm",
        hint: "try again; if it fails again, tell your administrator")

    func read(_ entry: Entry, as clinician: Clinician) async throws -> Reading {
        var reading = Reading(admission: try await ask(.check, entry.value, as: clinician))
        let ids = reading.admission.parts
        let outcomes = try await withThrowingTaskGroup(of: (Identifier, Outcome).self) { group in
            for id in ids.prefix(Self.partsMax) {
                group.addTask {
                    do {
                        return (id, try await self.fetch(id, entry, as: clinician))
                    } catch let error as NodeError where id != ids.first && error.code != .conflict
                    {
                        let member = entry.value.parts[id]?.member
                        return (id, error.code == .gone ? .withheld : .silent(member))
                    }
                }
            }
            return try await group.reduce(into: [Identifier: Outcome]()) { $0[$1.0] = $1.1 }
        }
        let members = try entry.value.home.bridge(access.state).members
        func name(_ member: Identifier?) -> String {
            members.first { $0.id == member }?.name ?? "Another provider"
        }
        var changed: [Identifier: Visitor.Part] = [:]
        for id in ids {
            switch outcomes[id] ?? .silent(nil) {
            case .part(let part, let isChanged, let hasLoss):
                if hasLoss { reading.restored.append(name(part.member)) }
                reading.parts.append((name(part.member), part))
                if isChanged { changed[id] = part }
            case .silent(let member): reading.silent.append(name(member))
            case .withheld: break
            }
        }
        guard !changed.isEmpty else { return reading }
        try await visitors.update(entry.value.filing.name) { stored in
            // The copy may have been recalled while the answers were on their way.
            guard var visitor = stored,
                try await self.entry(visitor.filing.name).row.record == entry.row.record
            else { throw Self.unknown }
            visitor.parts.merge(changed) { _, new in new }
            return visitor
        }
        return reading
    }

    private func fetch(_ id: Identifier, _ entry: Entry, as clinician: Clinician) async throws
        -> Outcome
    {
        let kept = entry.value.parts[id]
        let answer = try await ask(
            .summary(known: kept?.summary.fingerprint), of: id, entry, as: clinician)
        let fresh = answer.summary.map { Visitor.Part(member: answer.member, summary: $0) }
        guard var part = fresh ?? kept else { return .silent(answer.member) }
        let resources = try part.summary.resources()
        let bridge = try entry.value.home.bridge(access.state)
        var open = part.summary.entries.filter {
            !$0.isPatient && !part.proven.contains($0.reference)
        }[...]
        // Whatever gets no proof now is shown as unproven.
        while !open.isEmpty,
            let proofs = try? await ask(.proofs(open.map(\.record)), of: id, entry, as: clinician)
                .proofs
        {
            guard let originals = try? proofs.verified(by: bridge, custodian: part.member) else {
                throw Self.unconfirmed
            }
            for item in open {
                guard let (version, content) = originals[item.record], version == item.version,
                    let resource = resources[item.reference],
                    try SummaryExtract.entry(resource, matches: content)
                else { continue }
                part.proven.insert(item.reference)
            }
            open = open.dropFirst(max(proofs.count, 1))
        }
        return .part(
            part, isChanged: fresh != nil || part.proven != kept?.proven,
            hasLoss: answer.hasLostRecords == true)
    }

    /// A record's proof for `cairn verify`.
    func proofFile(of record: Identifier?, _ entry: Entry, as clinician: Clinician) async throws
        -> Data
    {
        let part = entry.value.parts.first {
            $0.value.summary.entries.contains { $0.record == record }
        }
        guard let record, let part,
            let file = try await ask(.proofFile(record), of: part.key, entry, as: clinician)
                .proofFile
        else { throw NodeError(.notFound, "the patient's providers sent no proof of this record") }
        let home = entry.value.home
        let report = try? ProofVerifier(
            trust: home.trust(access.state), contracts: access.state.registry
        ).verify([UInt8](file))
        guard report?.network == "\(home.network)", report?.record == "\(record)" else {
            throw Self.unconfirmed
        }
        return file
    }
}
