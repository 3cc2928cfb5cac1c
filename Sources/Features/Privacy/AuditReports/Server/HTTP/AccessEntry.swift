package import CairnKit
import Directory

/// What one reader did with a patient's records on one day (UTC), for one purpose.
package struct AccessEntry: Codable, Sendable {
    /// `nil` where the member's policy hides names, or none is known.
    package var name: String?
    /// Their roles or their department; empty where a member received copies.
    package let roles: [String]
    /// The name of their member, or of somebody to whom the patient gave a record.
    package let member: String
    /// An HL7 PurposeOfUse code, in lower case.
    package let purpose: String
    /// The kinds of audit events, as `WireAccessReceipt.use` names them.
    package var kinds: Set<String> = []
    /// Resource types of the records; at most one more than `typesMax`. It is empty if the records
    /// are too many to look up.
    package var types: Set<String> = []
    /// The name of the application through which they read, if any.
    package var application: String?
    /// Why they opened the chart, if they did not treat the patient.
    package var reason: OpeningReason?
    package let isEmergency: Bool
    /// The latest of these accesses, in ms since 1970.
    package let lastMs: Int64

    /// More would not be listed in a sentence.
    package static let typesMax = 3
}

extension AccessEntry {
    private struct AccessGroup: Hashable {
        let person: Identifier?
        let roles: [String]
        let member, purpose, client: String
        let isRefusal, isEmergency: Bool
        let day: Int
    }

    /// How many of the newest audit events are summarised.
    private static let eventsSummarised = 1_000
    /// Records of one entry whose types are looked up. Reading more is told as reading "records".
    private static let typedRecordsMax = 32

    /// Who else accessed a patient's records, the latest first. The caller must be the patient or
    /// their guardian, and this look is audited.
    ///
    /// - Parameters:
    ///   - alias: the caller's person at another member, whose reads are left out as well.
    ///   - connection: the consent under which the caller reads there.
    package static func all(
        of patient: String, for request: AccessRequest, alias: Identifier?, connection: Digest?,
        _ handlers: Handlers
    ) async throws -> (entries: [AccessEntry], hasOlder: Bool) {
        let node = handlers.node
        let records = handlers.node.records
        var seen = try await AccessTrace(request, of: patient, .listing, node)
        // The home member must not learn the recipients' names.
        if connection != nil { seen.recipients = [:] }
        let trace = seen
        let selves = [request.caller.person, alias].compactMap { $0?.bytes.field }
        let found = try await trace.events(newest: eventsSummarised + 1) { receipt in
            let isHandOver = !receipt.hasTold && receipt.basis == connection?.bytes.field
            let isOthers = !selves.contains(receipt.person) || trace.recipient(of: receipt) != nil
            return try isOthers && !isHandOver && !trace.withholds(receipt)
        }
        let home = try node.engine.state.member(node.identity.member)?.description_p.name ?? ""
        var entries: [AccessGroup: AccessEntry] = [:]
        var named: [AccessGroup: Set<Identifier>] = [:]
        for receipt in found.receipts.prefix(eventsSummarised) {
            let atMs = Int64(clamping: receipt.readMs)
            let isPersonal = trace.recipient(of: receipt) == nil && !trace.isAutomatic(receipt)
            let roles = try trace.unit(of: receipt).map { [$0] } ?? receipt.roles
            let isNamed = trace.readers == .name && isPersonal
            let group = AccessGroup(
                person: isNamed ? Identifier(receipt.person) : nil,
                roles: isPersonal ? roles : [],
                member: try trace.place(of: receipt) ?? home, purpose: receipt.purpose,
                client: trace.unseen.isEmpty ? receipt.client : "",
                isRefusal: receipt.kind == AccessNote.Kind.refusal.rawValue,
                isEmergency: receipt.rule == AccessStep.emergency.rawValue,
                day: CivilDate.dayNumber(ms: atMs))
            var entry =
                entries[group]
                ?? AccessEntry(
                    roles: group.roles, member: group.member, purpose: group.purpose,
                    isEmergency: group.isEmergency, lastMs: atMs)
            if entries[group] == nil, let person = group.person {
                entry.name =
                    try await handlers.name(of: person, isOwn: false)
                    ?? node.access.listings.name(of: person) ?? trace.foreignName(of: receipt)
            }
            if entries[group] == nil, !group.client.isEmpty {
                entry.application =
                    try handlers.authenticator.clients().client(group.client)?.name ?? group.client
            }
            entry.kinds.insert(receipt.use)
            entry.reason = entry.reason ?? OpeningReason(receipt)
            if named[group, default: []].count <= typedRecordsMax {
                named[group, default: []].formUnion(receipt.records.compactMap { Identifier($0) })
            }
            entries[group] = entry
        }
        for (group, ids) in named where ids.count <= typedRecordsMax {
            let types = Set(try ids.compactMap { try records.index.current(record: $0)?.type })
            entries[group]?.types = Set(types.sorted().prefix(typesMax + 1))
        }
        let hasOlder = found.receipts.count > eventsSummarised
        return (entries.values.sorted { $0.lastMs > $1.lastMs }, hasOlder)
    }
}

extension WireAccessReceipt {
    /// Its kind, or what left the member in place of identified records: a study's `statistics` or
    /// `extract`, or a `count` for a health authority.
    var use: String {
        if StudyQueries(self) != nil { return kind == "export" ? "extract" : "statistics" }
        // An officer's list is reported by the authority, which may leave out the person.
        return kind == "listing" && rule == AccessStep.duty.rawValue && person.isEmpty && !hasTold
            ? "count" : kind
    }
}
