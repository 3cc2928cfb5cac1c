package import FHIR
import LedgerCore
import Localization
package import RecordStore

/// What outlives a single record: a treatment's start and its hold.
extension MedicationEntry {
    /// The extension with the start of the first record that this one continues.
    private static let startURL = "urn:cairn:treatment-start"
    /// The text of the note that says who put it on hold, and when.
    private static let holdNote = "On hold"

    /// Whether its status pauses it.
    package var isOnHold: Bool { json["status"]?.string == "on-hold" }

    /// When the treatment began, if that was under an earlier record.
    package var earlierStartMs: Int64? {
        json.extensions(Self.startURL).first?["valueDateTime"]?.string.flatMap(FHIRTime.range)?
            .lowMs
    }

    /// When the treatment began, under this record or an earlier one.
    package var treatmentStartMs: Int64? { earlierStartMs ?? startMs }

    private var noteOfStatus: JSONView? {
        let text = isOnHold ? Self.holdNote : "Stopped"
        return json.items("note").last { $0["text"]?.string == text }
    }

    /// Why it was stopped or put on hold, in the reader's language, by whom, and the FHIR time.
    package var statusNote: (reason: String?, person: String?, time: String?) {
        let stated: String? = (reportedStop ?? json)["statusReason"]?.concept
        let reason = stated.map { text -> String in
            text.hasPrefix("Changed: ")
                ? localized("Changed: \(text.trimmingPrefix("Changed: "))") : translatedTerm(text)
        }
        let note = reportedStop == nil ? noteOfStatus : nil
        let person = reportedStop?["informationSource"] ?? note?["authorReference"]
        let time = reportedStop?["dateAsserted"] ?? note?["time"]
        return (reason, person?["display"]?.string, time?.string)
    }

    /// Why an entry of this time may not replace it: nothing replaces what is newer than itself.
    package func refusalOfReplacement(at time: EntryTime) -> String? {
        guard time.isPast else { return nil }
        let stated: String? = (json["authoredOn"] ?? json["dateAsserted"])?.string
        let written = stated ?? json.clinicalDate?.start ?? Instant.format(stored.row.lastUpdatedMs)
        let day = Local.calendarDay(written)
        // An entry takes its visit's start, so it may seem older than others of that visit.
        let visit = json.reference("encounter") ?? json.reference("context")
        let isSameVisit = visit?.literal == time.visit?.reference
        let writtenMs: Int64 = FHIRTime.range(written)?.lowMs ?? .min
        let isLaterThatDay = day == time.day && written.contains("T") && writtenMs > time.ms
        guard day > time.day || isLaterThatDay && !isSameVisit else { return nil }
        return localized(
            """
            This medicine was recorded on \(Local.date(written)), so an entry of an earlier visit \
            cannot replace it. To replace it now, choose "Today, outside that visit". To record \
            what was taken then, write it in the visit's note.
            """
        )
    }

    /// The elements that a record takes over when it replaces this one.
    ///
    /// - Parameter isSameMedicine: another medicine keeps the hold, but is a new treatment.
    package func continuation(isSameMedicine: Bool, nowMs: Int64) -> JSONObject {
        var elements = JSONObject()
        if isSameMedicine, state.isCurrent, reportedStop == nil, let sinceMs = treatmentStartMs,
            sinceMs <= nowMs
        {
            let start = JSONObject(["url": Self.startURL, "valueDateTime": Instant.format(sinceMs)])
            elements.add("extension", [start])
        }
        guard isOnHold else { return elements }
        return elements.adding([
            "status": "on-hold", "statusReason": json["statusReason"],
            "note": noteOfStatus.map { [JSONObject(copying: $0)] },
        ])
    }

    /// The transaction entry that puts one of this member's records on hold.
    package func holding(reason: String, by author: JSONObject, nowMs: Int64) -> JSONObject {
        changing(to: "on-hold", reason: reason, note: Self.holdNote, by: author, nowMs: nowMs)
    }

    /// The transaction entry that ends a hold.
    package func resuming(by author: JSONObject, nowMs: Int64) -> JSONObject {
        changing(to: "active", reason: nil, note: "Resumed", by: author, nowMs: nowMs)
    }

    /// The transaction entry that stops one of this member's records.
    package func stopping(reason: String, by author: JSONObject, nowMs: Int64) -> JSONObject {
        changing(to: "stopped", reason: reason, note: "Stopped", by: author, nowMs: nowMs)
    }

    private func changing(
        to status: String, reason: String?, note text: String, by author: JSONObject, nowMs: Int64
    ) -> JSONObject {
        let cause = reason.map { reason -> JSONValue in
            let concept = JSONObject(["text": reason]).jsonValue
            return stored.row.type == "MedicationRequest" ? concept : .array([concept])
        }
        let note = JSONObject([
            "authorReference": author, "time": Instant.format(nowMs), "text": text,
        ])
        let changed = json.setting([
            "status": status, "statusReason": cause,
            "note": json.items("note").map(\.jsonValue) + [note.jsonValue],
        ])
        return .updating(stored.row.reference, with: changed, etag: stored.row.etag)
    }
}

extension MedicationList {
    /// The current prescription that replaces one, also through several renewals and changes.
    package func successor(of row: VersionRow) -> MedicationEntry? {
        var priors = [String: String]()
        for entry in current + past {
            priors[entry.stored.row.reference] = entry.json.reference("priorPrescription")?.literal
        }
        return current.first { entry in
            var reference = entry.stored.row.reference
            // Another program may have written a circle.
            for _ in 0..<priors.count {
                guard let prior = priors[reference] else { return false }
                if prior == row.reference { return true }
                reference = prior
            }
            return false
        }
    }
}
