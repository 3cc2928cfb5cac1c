import CairnKit
import HL7v2Parser

/// A mapped message with its sender, its time and the settings of its interface.
struct FeedMessage: Sendable {
    let patient: Draft
    let drafts: [Draft]
    /// For each MRG of a merge, the identifiers of the Patient that is replaced.
    let merged: [[JSONValue]]
    let changes: MessageChanges
    let restriction: String?
    let warnings: [String]
    /// The ADT event; `nil` for other messages, which do not change a Patient.
    let event: String?
    let source: Source
    let attribution: ReceivedAttribution?
    let controlID: String
    let zone: SenderZone
    let tables: MappingTables
    /// Whether the sender repeats all results of a report each time.
    let isSnapshot: Bool
    /// Whether a filler calls off a test outside a report.
    let isCancelledByFiller: Bool

    init(
        _ message: HL7Message, _ tables: MappingTables, _ zone: SenderZone,
        _ options: [String: String]
    ) throws(HL7Error) {
        let mapped = try MappedMessage(message, tables: tables, zone: zone.offsetMinutes)
        changes = try MessageChanges(message, tables: tables)
        merged = mapped.merged.map { $0.withoutPlaceholders.compactMap { $0.stated() } }
        patient = mapped.patient.withoutPlaceholders
        warnings = mapped.warnings
        self.zone = zone
        restriction = mapped.restriction
        self.tables = tables
        event = mapped.isRegistration ? message.event : nil
        attribution = ReceivedAttribution(message)
        let all = attribution?.rekeyed(mapped.drafts) ?? mapped.drafts
        // In an A45 the visit still belongs to the other patient, so its draft is only looked up.
        // The draft keeps its index.
        drafts =
            event == "A45"
            ? all.map { $0.type == "Encounter" ? $0.referred : $0 } : all
        source = Source(message, zone, interface: options["sender"])
        controlID = message.header[10].text
        isSnapshot = options["snapshot"] == "true"
        isCancelledByFiller =
            !mapped.drafts.contains { $0.type == "DiagnosticReport" }
            && message.segments.contains {
                $0.name == "ORC" ? $0[1].first == "OC" : $0.name == "OBR" && $0[25].first == "X"
            }
    }

    /// The source of a draft. Another Cairn node's lists are current when sent, and have items from
    /// any sender.
    func source(of draft: Draft) -> Source {
        attribution?.sender(of: draft).map { Source(sender: $0, time: nil) } ?? source
    }

    /// The sources whose lists this message replaces.
    var listSources: [Source] {
        guard let attribution else { return [source] }
        return Set([source.sender, attribution.writer]).sorted().map {
            Source(sender: $0, time: nil)
        }
    }

    /// How locks and waiting messages name a number of a patient or a record.
    static func name(_ type: String, _ value: String) -> String { "hl7v2 \(type) \(value)" }

    /// Of the patients in PID and MRG.
    var patientNames: [String] {
        let prior =
            merged.joined().compactMap { $0["value"]?.string }
            + changes.visits.flatMap(\.patient).compactMap { $0["value"]?.text }
        return Set(patient.identifierValues + prior).map { Self.name("Patient", $0) }
    }

    /// The names that this message provides, for which an earlier message may be waiting. No
    /// message waits for a result.
    var provides: [String] {
        let written = drafts.filter {
            $0.mayCreate && !["DiagnosticReport", "Observation", "Specimen"].contains($0.type)
        }
        return written.flatMap(\.names)
            + (merged.isEmpty && changes.visits.isEmpty ? [] : patientNames)
    }
}

extension Draft {
    var names: [String] { identifierValues.map { FeedMessage.name(type, $0) } }
    var mayCreate: Bool { [.merge, .replace, .create, .mention].contains(mode) }

    fileprivate var referred: Draft {
        var draft = self
        draft.mode = .refer
        return draft
    }
}

extension Source {
    /// The header names the sender, so that it stays the same on another interface and in a file.
    init(_ message: HL7Message, _ zone: SenderZone, interface: String? = nil) {
        // Another Cairn node's own clock would outrank the originals of a delayed feed, and its
        // messages arrive in order anyway. A merge keeps its time, against which later messages are
        // compared.
        let written = message["MRG"] == nil ? ReceivedAttribution(message) : nil
        var time = message.rangeMs(of: written?.sent ?? message.header[7], zone: zone.offsetMinutes)
            .map {
                SourceTime(written == nil ? $0 : $0.lowerBound...Int64.max)
            }
        // An interface engine may stamp MSH-7 anew. EVN-2 stays, and counts if it is precise.
        if message.type == "ADT", let event = message["EVN"],
            let recorded = message.rangeMs(
                of: written?.recorded ?? event[2], zone: zone.offsetMinutes),
            recorded.count <= Duration.minutes(1).wholeMilliseconds
        {
            time = time ?? SourceTime(recorded)
            time?.revisedMs = recorded.lowerBound
        }
        self.init(sender: message.sender ?? "^\(interface ?? "")", time: time)
    }

    /// The source for a report, for which OBR-22 takes precedence over MSH-7.
    func issuing(_ report: JSONValue) -> Source {
        var time = time
        time.revisedMs = report["issued"]?.string.flatMap(Instant.parse)
        return Source(sender: sender, time: time)
    }
}

extension JSONValue {
    var identifiers: [JSONValue] { self["identifier"]?.items ?? [] }
    var status: String { self["status"]?.string ?? "" }
    /// Of an Identifier: whether a mapping table composed it.
    var isKey: Bool { self["system"]?.string == Draft.keySystem }
    /// A resource's keys, the most exact first.
    var keys: [String] { identifiers.filter(\.isKey).compactMap { $0["value"]?.string } }
    /// The identifiers by which its sender knows it.
    var numbers: [JSONValue] {
        let all = identifiers.filter { !$0.isKey }
        let lasting = all.filter { $0.studyNumberKind == nil }
        return lasting.isEmpty ? all : lasting
    }
    var numberValues: [String] { numbers.compactMap { $0["value"]?.string } }

    /// What an element refers to.
    func references(_ name: String) -> [String] {
        guard let element = self[name] else { return [] }
        return (element.items + [element]).compactMap { $0["reference"]?.string }
    }

    /// Whether two Identifiers have one system and value.
    func isSameNumber(as other: JSONValue) -> Bool {
        self["system"] == other["system"] && self["value"] == other["value"]
    }
}
