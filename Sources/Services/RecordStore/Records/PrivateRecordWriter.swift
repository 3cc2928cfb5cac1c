package import Contracts
import FHIR
import Identity
package import LedgerCore
import LedgerRuntime
import NodeSupport

/// Writes ``PrivateRecord``s in the node's own name, so that the ledger names no person.
package struct PrivateRecordWriter: Sendable {
    private let records: Records
    private var committer: Committer { records.committer }

    package init(_ records: Records) { self.records = records }

    /// Writes the next version of a record.
    ///
    /// - Parameters:
    ///   - current: the version that it follows; `nil` creates a record.
    ///   - data: the value, or `nil` once it is removed.
    package func write(
        _ record: Identifier, after current: VersionRow?, keys: [String], sources: [Identifier],
        data: String?, subject: Identifier?, sensitivity: Choice<Sensitivity>
    ) async throws -> VersionRow {
        let isByNode = try NodeRecords.areActive(records.state.overlay)
        let caller = Caller(
            person: isByNode ? committer.node : try standIn(), member: committer.member, roles: [],
            tier: .bearer, key: nil, evidence: .zero)
        let request = WriteRequest(caller: caller, reader: nil)
        let target = Planner.Target(
            record: record, previous: current.map(records.index.newest) ?? 0,
            type: PrivateRecord.type,
            fhirID: "\(record)", position: 0,
            lastUpdatedMs: max(
                Int64(clamping: records.writeTimeMs), (current?.lastUpdatedMs ?? 0) + 1))
        var json = JSONWriter()
        json.beginObject()
        json.member("resourceType", PrivateRecord.type)
        json.member("id", target.fhirID)
        let following = sources.map(PrivateRecord.key(following:))
        for (name, texts) in [("keys", keys + following), ("sources", sources.map(\.description))] {
            json.key(name)
            json.beginArray()
            for text in texts { json.string(text) }
            json.endArray()
        }
        if let data { json.member("data", data) }
        json.endObject()
        var write = try records.planner(request, isCommitted: true).write(
            target, resource: try JSONDocument(parsing: json.bytes).root, references: [])
        write.sidecar.author = committer.node
        write.sidecar.patient = subject
        write.sidecar.sensitivity = sensitivity
        let intent = committer.intentBytes([write], request)
        let stamp = try EStamp(
            intent: try ReceivedIntent(bytes: intent).id, purpose: .author,
            signingWith: committer.engine.stampKey)
        do {
            _ = try await committer.commit(
                [write], intentBytes: intent, stamps: isByNode ? [stamp] : [], caller: caller,
                idempotency: nil)
        } catch let refusal as LedgerRefusal {
            throw LedgerProblem.error(refusal.reason)
        }
        return write.row
    }

    /// The staff member on whose behalf the node writes until version 4 of the records contract is
    /// active, whatever the patient. An administrator, if they may write.
    private func standIn() throws -> Identifier {
        let administratorsWrite = try ContractVersions.isActive(
            Contracts.Name.records.rawValue, ContractVersions.officersVersion, records.state.overlay
        )
        let roles: Set<Role> = administratorsWrite ? [.administrator] : Set(Role.recordAuthors)
        let person = try PeopleDirectory(state: records.state).staff(and: []).first {
            $0.member == committer.member && !$0.knownRoles.isDisjoint(with: roles)
        }
        guard let person else {
            throw NodeError(
                .unavailable, "the ledger does not let this node write records yet",
                hint: "an administrator runs `cairn network activate`")
        }
        return person.id
    }
}
