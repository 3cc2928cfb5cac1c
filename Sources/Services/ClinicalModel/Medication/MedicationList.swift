import AccessAudit
package import AccessPolicy
import Contracts
package import FHIR
package import LedgerCore
package import Localization
import NodeSupport
package import RecordStore

/// A MedicationRequest or MedicationStatement on a patient's medication list.
package struct MedicationEntry: Sendable {
    package let stored: StoredVersion
    package let json: JSONView
    package fileprivate(set) var state: MedicationState
    /// A statement that it was stopped, by a member that cannot change this record.
    package fileprivate(set) var reportedStop: JSONView?

    /// Known only for this member's own prescriptions.
    package fileprivate(set) var wait: PrescriptionWait?

    /// Its own doses that were given, and the time of the last if no more are to come. Only a list
    /// that was told of them knows.
    fileprivate(set) var given: [Regimen.Dose] = []
    fileprivate(set) var completedMs: Int64?

    /// The oldest first.
    package let dispenses: [Dispense]
    /// The moment for which its state and its directions hold.
    private let nowMs: Int64

    package init(_ stored: StoredVersion, nowMs: Int64, dispenses: [Dispense] = []) throws {
        self.stored = stored
        self.dispenses = dispenses
        self.nowMs = nowMs
        json = try stored.parsed()
        state = MedicationState(json, nowMs: nowMs, dispenses: dispenses.compactMap(\.handedOverMs))
    }

    /// Whether it is new or changed, and a prescriber has yet to review it.
    package var awaitsReview: Bool { wait?.caveat != nil }

    /// Whether it would be current if the patient had not died.
    package var isEndedByDeath: Bool { state == .past("deceased") }

    /// The last dispense, if that was of another product.
    package var substitute: Dispense? { dispenses.last.flatMap { $0.isSubstitute ? $0 : nil } }

    /// The medicine's name; `nil` if its Medication is missing or hidden.
    package var name: String? {
        Reading(resource: json).name ?? DosageText.joined(concepts.map(\.concept), " / ")
    }

    /// What the patient has, in the reader's language.
    package var title: String {
        let prescribed = name ?? localized("Unnamed medicine")
        guard let substitute else { return prescribed }
        let given = Reading(resource: substitute.json).name ?? localized("Unnamed medicine")
        return localized("\(given), dispensed instead of \(prescribed)")
    }

    /// The line for an order not to give it.
    package var prohibition: String { localized("Do not give: \(title)") }

    /// The CodeableConcepts in the record: the medicine's, and a contained one's ingredients.
    package var concepts: [JSONView] {
        guard let medicine = json.reference("medicationReference").flatMap(json.contained) else {
            return json.items("medicationCodeableConcept")
        }
        return medicine.items("code")
            + medicine.items("ingredient").compactMap { $0["itemCodeableConcept"] }
    }

    /// When it began, or else was prescribed or recorded.
    package var startMs: Int64? { MedicationCourse(json).startMs }

    /// When its course ends, if it has an end.
    package var endMs: Int64? {
        MedicationCourse(json).endMs(after: dispenses.compactMap(\.handedOverMs))
    }

    /// Why it is not simply being taken: "on hold", "stopped".
    package var caveat: String? {
        switch state {
        case .current(let caveat):
            reportedStop == nil ? wait?.caveat ?? caveat.map(inLocalDays) : "reported stopped"
        case .past(let cause): inLocalDays(cause)
        case .void, .absence: nil
        }
    }

    /// `MedicationState` names days in UTC, and a page names those of its zone.
    private func inLocalDays(_ words: String) -> String {
        if words.hasPrefix("ended "), let endMs { return "ended \(Reading.lastDay(endMs))" }
        guard words.hasPrefix("starts ") else { return words }
        let bounds = DosageText.steps(of: json).first?["timing"]?["repeat"]?.period("boundsPeriod")
        guard let start = bounds?.start ?? json.clinicalDate?.start else { return words }
        return "starts \(FHIRTime.words(Local.calendarDay(start)))"
    }

    /// The caveat and the directions: what a list shows beside the name.
    package var detail: String? { DosageText.joined([caveat.map(translated), directions], ", ") }

    /// How to take it now. It says so if a part of the record stayed with its custodian.
    package var directions: String? { DosageText.joined([dosage, stored.gap], ", ") }

    /// The same without that notice.
    package var dosage: String? {
        // Reading a regimen is slow for a long list, and one step is the same at every moment.
        state.isCurrent && DosageText.steps(of: json).count > 1
            ? regimen.directions(atMs: nowMs) : DosageText.shown(json)
    }

    /// What is to be taken when, in the zone of the current page.
    package var regimen: Regimen { regimen(zone: Local.zone, words: Regimen.Words()) }

    /// The same in any zone, and with what the formulary reads in its directions.
    package func regimen(zone: Local.Zone?, words: Regimen.Words) -> Regimen {
        Regimen(json, dispenses: dispenses.compactMap(\.handedOverMs), zone: zone, words: words)
    }
}

/// Knows what a death has ended for good, which changes no medicine's record.
package protocol DeathCancellations: Sendable {
    /// Whether a record is a prescription that a death, since withdrawn, cancelled on the ledger.
    func wasCancelledByDeath(_ order: VersionRow) async throws -> Bool
}

/// A patient's medicines at all members, as far as a reader may see them. The newest come first.
package struct MedicationList: Sendable {
    package private(set) var current: [MedicationEntry] = []
    /// Past medication. The list is complete only if `withPast` was set.
    package private(set) var past: [MedicationEntry] = []
    /// Records that cannot be read now. Whoever shows or checks the list MUST say so.
    package private(set) var unread: [VersionRow] = []
    /// By the reference of their prescription, which may not be listed.
    package private(set) var dispenses: [String?: [Dispense]] = [:]

    /// The orders not to give a medicine. They are among `past`, also without `withPast`.
    package var prohibited: [MedicationEntry] { past.filter { $0.state == .prohibited } }

    /// The types of its entries.
    package static let types = ["MedicationRequest", "MedicationStatement"]

    /// - Parameter patient: the record of the Patient.
    package init(of patient: Identifier, in reader: RecordReader, withPast: Bool = false)
        async throws
    {
        try await self.init(asRecordedFor: patient, in: reader, withPast: withPast)
        let waits = try await reader.waits(among: current.map(\.stored.row))
        for place in current.indices {
            current[place].wait = waits[current[place].stored.row.record]
        }
    }

    /// Without `MedicationEntry.wait`: the safety check reads this list itself.
    package init(asRecordedFor patient: Identifier, in reader: RecordReader, withPast: Bool)
        async throws
    {
        let reader = reader.forPeople()
        let nowMs = Int64(clamping: reader.records.clock())
        let rows = try (Self.types + ["MedicationDispense"]).flatMap { type in
            try reader.compartment(patient).versions(
                type: type, onlyActive: !withPast && type == "MedicationRequest")
        }
        let versions = try await open(rows, reader)
        dispenses = try Dispense.byPrescription(
            versions.filter { !Self.types.contains($0.row.type) })
        var entries = [(startMs: Int64, entry: MedicationEntry)]()
        // A death changes no medicine's record, whichever program or member reports it.
        let isDeceased = try reader.access.isDeceased(patient)
        let cancellations = reader.access.services.all((any DeathCancellations).self).first
        for stored in versions.reversed() where Self.types.contains(stored.row.type) {
            var entry = try MedicationEntry(
                stored, nowMs: nowMs, dispenses: dispenses[stored.row.reference] ?? [])
            if isDeceased, entry.state.isCurrent { entry.state = .past("deceased") }
            if entry.state.isCurrent, let cancellations,
                try await cancellations.wasCancelledByDeath(stored.row)
            {
                entry.state = .past("cancelled")
            }
            entries.append((entry.startMs ?? .min, entry))
        }
        for (_, entry) in entries.sorted(by: { $0.startMs > $1.startMs }) {
            if entry.state.isCurrent { current.append(entry) }
            if case .past = entry.state { past.append(entry) }
        }
        // A stop report that was shared on its own is filed under a Patient that this node lacks.
        let reports = try StopReport.all(
            about: current.map(\.stored.row.record), in: reader.records
        )
        .filter {
            try !rows.contains($0.row) && reader.judge($0, .read).decision.isPermitted
                && reader.authorize(.opening, $0)
        }
        let sent = try await open(reports.map(\.row), reader).map { try $0.parsed() }
        for stop in past.map(\.json) + sent where stop["status"]?.string == "stopped" {
            for source in stop.references("derivedFrom") {
                let place = current.firstIndex { $0.stored.row.reference == source.literal }
                if let place { current[place].reportedStop = stop }
            }
        }
    }

    /// Tells a prescription of its given doses. If they are all that it has, it is past.
    package mutating func note(_ given: [Regimen.Dose], of record: Identifier, regimen: Regimen) {
        let completedMs = regimen.completedMs(recorded: given)
        if let place = current.firstIndex(where: { $0.stored.row.record == record }) {
            current[place].given = given
            if completedMs != nil { past.insert(current.remove(at: place), at: 0) }
        }
        guard let place = past.firstIndex(where: { $0.stored.row.record == record }) else { return }
        past[place].given = given
        past[place].completedMs = completedMs
        if completedMs != nil { past[place].state = .past("completed") }
    }

    private mutating func open(_ rows: [VersionRow], _ reader: RecordReader) async throws
        -> [StoredVersion]
    {
        let versions = try await reader.readable(rows).versions
        let read = Set(versions.map(\.row.record))
        unread += rows.filter { !read.contains($0.record) }
        return versions
    }
}
