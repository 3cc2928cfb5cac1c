import AccessAudit
import CivilTime
import Contracts
import LedgerCore
import RecordStore
import SearchIndex

/// Whether a member of staff needs a restricted record for work that is under way. "What work
/// needs" in docs/guides/treating-team.md lists the cases.
struct NeedToKnow {
    private let reader: RecordReader
    private let data: AccessedData
    private let patient: Identifier
    private let row: VersionRow
    private let entries: [SearchEntry]
    private let isClinician, isPerformer: Bool
    private let nowMs: Int64

    private var index: RecordIndex { reader.records.index }
    private var isAuthor: Bool { RoleMark.isWritten(by: reader.caller.person, entries) }

    /// `nil` if no case can apply to this caller and record.
    init?(_ data: AccessedData, _ reader: RecordReader) throws {
        let roles = reader.caller.roles
        let isClinician = roles.contains(.nurse) || roles.contains(.practitioner)
        let isPerformer = roles.contains(.laboratoryTechnician) || roles.contains(.radiographer)
        guard isClinician || isPerformer || data.type == "MedicationDispense", data.share == nil,
            let patient = data.subject,
            let row = try reader.records.index.current(record: data.record)
        else { return nil }
        self.reader = reader
        self.data = data
        self.patient = patient
        self.row = row
        self.isClinician = isClinician
        self.isPerformer = isPerformer
        entries = try reader.records.index.ask { try $0.entries(data.record) }
        nowMs = Int64(clamping: reader.access.clock())
    }

    func applies() throws -> Bool {
        let sinceMs = try nowMs - Int64(clamping: reader.access.treatmentMs)
        if data.type == "MedicationDispense", isAuthor, row.lastUpdatedMs >= sinceMs { return true }
        if try isOfOrder(sinceMs: sinceMs) { return true }
        guard isClinician else { return false }
        let visits = try index.currentVisits(of: patient, atMs: nowMs)
        let isOnWard =
            try visits.contains(where: \.isStay)
            && reader.access.treatment(of: patient, by: reader.caller) != nil
        return try isOfVisit(among: visits, isOnWard: isOnWard)
            || isOnWard && isAuthor && data.type == "MedicationAdministration"
            || isCurrentMedication(isOnWard: isOnWard && givesDoses())
    }

    /// Without ward assignments every nurse treats every inpatient, so those who are not named see
    /// her medicines only on the round, or in an application that was launched for her.
    private func givesDoses() throws -> Bool {
        try reader.isForRound || reader.request.only == patient || !reader.environment.needsNaming
            || reader.access.treatment(of: patient, by: reader.caller, isNamed: true) != nil
    }

    /// A result may have classes that its order lacks: the requester must see whatever it shows.
    private func isOfOrder(sinceMs: Int64) throws -> Bool {
        let orders = data.type == "ServiceRequest" ? [row] : try targets(["based-on"], of: row)
        for order in orders where order.type == "ServiceRequest" {
            let isActive = try index.ask { try $0.entries(order.record) }.has("status", ["active"])
            guard try index.subject(of: order.record) == patient,
                isActive || max(order.lastUpdatedMs, row.lastUpdatedMs) >= sinceMs
            else { continue }
            let isOnBench = isActive || order.lastUpdatedMs >= nowMs - Duration.days(1).signedMs
            if try isAuthor || isPerformer && isOnBench || isNamed(in: order) { return true }
        }
        return false
    }

    private func isOfVisit(among visits: [CurrentVisit], isOnWard: Bool) throws -> Bool {
        let own = try targets(["context", "encounter"], of: row).map(\.record) + [row.record]
        for visit in visits {
            let booked = try targets(["appointment"], of: visit.row).map(\.record)
            guard own.contains(visit.row.record) || booked.contains(row.record) else { continue }
            let isOwnWard = visit.isStay && isOnWard
            if isOwnWard, entries.has("category", ["vital-signs"]) { return true }
            if try follows(visit.row), try isAuthor || isOwnWard || isNamed(in: visit.row) {
                return true
            }
        }
        return false
    }

    private func isCurrentMedication(isOnWard: Bool) throws -> Bool {
        switch data.type {
        case "MedicationRequest":
            try entries.has("status", ["active", "on-hold"]) && (isOnWard || isNamed(in: row))
        case "MedicationAdministration":
            try index.lineage.sources(of: row).compactMap(\.found).contains {
                try $0.row.type == "MedicationRequest"
                    && NeedToKnow($0.data, reader)?.applies() == true
            }
        case "DetectedIssue":
            // A safety alert goes with the restricted prescriptions from which it has its classes.
            try index.lineage.sources(of: row).compactMap(\.found).filter {
                try $0.row.type == "MedicationRequest" && $0.data.subject == patient
                    && NeedToKnow($0.data, reader)?.applies() == true
            }.reduce(data.sensitivity.bits) { $0 & ~$1.data.sensitivity.bits } == 0
        default: false
        }
    }

    private func isNamed(in other: VersionRow) throws -> Bool {
        try index.names(
            reader.caller.person, in: index.ask { try $0.entries(other.record) }, atMs: nowMs)
    }

    /// Whether the record has the patient of another, and no class that the other lacks.
    private func follows(_ source: VersionRow) throws -> Bool {
        guard let found = try index.found(record: source.record)?.data else { return false }
        return found.subject == patient && data.sensitivity.bits & ~found.sensitivity.bits == 0
    }

    private func targets(_ parameters: [String], of source: VersionRow) throws -> [VersionRow] {
        try parameters.flatMap { try index.references($0, of: source.record) }
            .compactMap { try index.current(type: $0.type, fhirID: $0.id) }
    }
}

extension [SearchEntry] {
    fileprivate func has(_ parameter: String, _ codes: Set<String>) -> Bool {
        contains { entry in
            guard entry.parameter == parameter, case .token(_, let code) = entry.value else {
                return false
            }
            return codes.contains(code)
        }
    }
}
