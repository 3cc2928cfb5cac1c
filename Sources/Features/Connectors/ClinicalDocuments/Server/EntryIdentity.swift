import CairnKit

/// What stays the same when a sender changes an entry. Its id alone will not do: many senders give
/// one id to all entries.
struct EntryIdentity {
    /// The kind of entry, and its code.
    let subject: String
    private let identifier: String?
    /// When it happened; for a medicine, when it began.
    private let time: String?
    private let isMedicine: Bool
    private let isDiagnosis: Bool
    /// Whether it is a named result, vaccination or procedure.
    private let isEvent: Bool
    private let content: JSONValue

    init(_ entry: ReconciledRecord) {
        let json = entry.content
        content = json
        func name(_ value: JSONValue?) -> String? {
            let one = value?.items.first ?? value
            return one?.firstCode ?? (one?["text"] ?? one?["display"])?.string
        }
        let code = [
            "code", "vaccineCode", "medicationCodeableConcept", "medicationReference", "payor",
            "device", "type",
        ]
        .compactMap { name(json[$0]) }.first
        isMedicine =
            ["MedicationRequest", "MedicationStatement"].contains(entry.type) && code != nil
        isEvent = ["Immunization", "Observation", "Procedure"].contains(entry.type) && code != nil
        isDiagnosis = json.isVisitDiagnosis
        subject = [isMedicine ? "Medicine" : entry.type, code ?? "", name(json["bodySite"]) ?? ""]
            .joined(separator: "|")
        let first = json["identifier"]?.items.first
        identifier = first?["value"]?.string.map { "\(first?["system"]?.string ?? "")|\($0)" }
        let start = (["effective", "performed", "occurrence"] + (isDiagnosis ? ["onset"] : []))
            .compactMap {
                (json[$0 + "DateTime"] ?? json[$0 + "Instant"] ?? json[$0 + "Period"]?["start"])?
                    .string
            }.first
        let course = json["dosageInstruction"]?.items.first?["timing"]?["repeat"]?["boundsPeriod"]
        time = start ?? (course?["start"] ?? json["authoredOn"])?.string
    }

    /// Whether it says the same under a label. Whoever cannot read it still needs the earlier one.
    func hides(_ old: EntryIdentity) -> Bool {
        content["meta"]?["security"] != nil && old.content["meta"]?["security"] == nil
            && ["status", "clinicalStatus", "verificationStatus", "dosage", "dosageInstruction"]
                .allSatisfy { content[$0] == old.content[$0] }
            && value == old.value
    }

    private var value: JSONValue? {
        guard case .object(let object) = content else { return nil }
        return object.members.first { $0.name.hasPrefix("value") || $0.name == "component" }?.value
    }

    /// Whether it is a later form of an entry with the same `subject`.
    func restates(_ old: EntryIdentity) -> Bool {
        let hasSameID = identifier != nil && identifier == old.identifier
        // Other senders make new ids for each document, and a stopped medicine must still end.
        if isMedicine, hasSameID { return true }
        guard hasSameID || isMedicine, isDiagnosis == old.isDiagnosis else { return false }
        return hasTime(of: old)
    }

    /// Whether it is the same event whatever its id: with the same value, or the final one.
    func repeats(_ old: EntryIdentity) -> Bool {
        isEvent && time != nil && (value == old.value || old.isPreliminary && old.hasClock)
            && content["method"] == old.content["method"] && hasTime(of: old)
    }

    /// Whether it gives another value for the same test and time of day.
    func contradicts(_ old: EntryIdentity) -> Bool {
        isEvent && old.hasClock && value != old.value && hasTime(of: old)
    }

    var isRetracted: Bool { content["status"] == "entered-in-error" }
    private var isPreliminary: Bool {
        ["preliminary", "registered"].contains(content["status"]?.string)
    }
    private var hasClock: Bool { time?.contains("T") == true }

    private func hasTime(of old: EntryIdentity) -> Bool {
        guard let time, let oldTime = old.time else { return time == old.time }
        // A local time gets another offset in summer, and 0.5.0 kept only its date.
        return time.hasPrefix(oldTime.prefix("2024-03-01T14:30:00".count))
            || FHIRTime.range(time)?.lowMs == FHIRTime.range(oldTime)?.lowMs
    }
}
