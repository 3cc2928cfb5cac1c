import AccessAudit
package import AccessPolicy
import Contracts
import FHIR
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import SearchIndex

/// An input that waits for staff, stored as a Task. From when its patient is known, it is one of
/// their records, and is erased with them.
package struct QueueItem: Equatable, Sendable {
    /// `Task.status`.
    package enum State: String, Sendable {
        case waiting = "on-hold"
        case stored = "completed"
        case discarded = "cancelled"
    }

    package let id: String
    package let format: String
    let source: String
    let place: String?
    package let receivedMs: Int64
    let original: Original
    package var corrected: Original?
    package internal(set) var options: [String: String]
    /// The `token` of each name that it waits for.
    package internal(set) var awaited: [String] = []
    /// The input's sensitivity classes, as far as it could be mapped.
    var classes: Set<String> = []
    package var title = ""
    package var state = State.waiting
    /// Why it waits, or was discarded.
    package var reason = ""
    /// FHIR ids: of the patient once that is known, of the Provenance once it is stored.
    package private(set) var patient: String?
    private(set) var provenance: String?
    /// The entity tag of the version that was read.
    var version: String?

    static let system = "urn:cairn:task"
    static let code = "intake"
    static let isItem = IndexClause.token(
        parameter: "code", anyOf: [.exact(system: system, code: code)])
    private static let prefix = Records.queuePrefix
    private static let optionPrefix = "option "

    /// Hashes an awaited name for the item's identifier, since it may hold a patient's number.
    static func token(_ name: String) -> String { Filing.name(Array(name.utf8)) }

    /// What a replay reads.
    package var content: Original { corrected ?? original }
    package var reference: String { "Task/\(Self.prefix)\(id)" }
    var isContested: Bool { reason.contains(Unmappable.contested) }
    package var origin: String { [source, place].compactMap { $0 }.joined(separator: ", ") }

    init(id: String, _ input: ImportInput, format: String, original: Original, receivedMs: Int64) {
        self.id = id
        self.format = format
        self.original = original
        self.receivedMs = receivedMs
        source = input.source
        place = input.place
        options = input.options
    }

    /// `nil` for a Task that is no queue item.
    init?(_ stored: StoredVersion) throws {
        let task = try stored.parsed()
        let inputs = Dictionary(
            task.items("input").map { ($0["type"]?["text"]?.string ?? "", $0) }
        ) { first, _ in first }
        let texts = inputs.compactMapValues { $0["valueString"]?.string }
        guard stored.row.fhirID.hasPrefix(Self.prefix), let format = texts["format"],
            let original = Original(attachment: inputs["original"]?["valueAttachment"]),
            let state = task["status"]?.string.flatMap(State.init)
        else { return nil }
        id = String(stored.row.fhirID.dropFirst(Self.prefix.count))
        self.format = format
        self.original = original
        self.state = state
        source = texts["source"] ?? ""
        place = texts["place"]
        receivedMs = task["authoredOn"]?.string.flatMap(Instant.parse) ?? stored.row.lastUpdatedMs
        corrected = Original(attachment: inputs["corrected"]?["valueAttachment"])
        options = [:]
        for (name, value) in texts where name.hasPrefix(Self.optionPrefix) {
            options[String(name.dropFirst(Self.optionPrefix.count))] = value
        }
        awaited = task.identifiers.compactMap(\.value)
        classes = Set(texts["classes"]?.split(separator: " ").map(String.init) ?? [])
        title = task["description"]?.string ?? ""
        reason = task["statusReason"]?["text"]?.string ?? ""
        func target(_ name: String) -> String? {
            task.reference(name)?.literal?.split(separator: "/").last.map(String.init)
        }
        patient = target("for")
        provenance = target("focus")
        version = stored.row.etag
    }

    /// The item of an input, for the intake's own use: nothing of it is shown.
    static func find(_ id: String, _ reader: RecordReader) async throws -> QueueItem? {
        guard let row = try reader.records.index.current(type: "Task", fhirID: prefix + id),
            !row.deleted
        else { return nil }
        return try QueueItem(try await reader.records.open(row, for: .rewrite))
    }

    /// Reads an item for the caller, audited.
    package static func read(_ id: String, _ reader: RecordReader) async throws -> QueueItem {
        let missing = NodeError(
            .notFound, "the intake queue has no item with this id",
            hint: "`cairn intake list` shows the ids")
        do {
            guard let item = try QueueItem(try await reader.read(type: "Task", id: prefix + id))
            else { throw missing }
            return item
        } catch let error as NodeError where error.code == .notFound { throw missing }
    }

    static func version(of id: String, _ records: Records) throws -> String? {
        try records.index.current(type: "Task", fhirID: prefix + id).flatMap {
            $0.deleted ? nil : $0.etag
        }
    }

    func isHidden(from reader: RecordReader) throws -> Bool {
        try reader.records.index.found(type: "Task", fhirID: Self.prefix + id).map(reader.knows)
            == false
    }

    /// Puts the item back in the queue. If a correction names no patient, the item keeps the one
    /// whom its original names.
    mutating func wait(because reason: String, patient: String?) {
        state = .waiting
        self.reason = reason
        provenance = nil
        self.patient = (isContested ? nil : patient) ?? self.patient
    }

    mutating func file(under patient: String) { self.patient = patient }

    mutating func discard(because reason: String, patient: String?) {
        let doubt = isContested && patient == nil ? " (Part of it \(Unmappable.contested).)" : ""
        state = .discarded
        self.reason = reason + doubt
        self.patient = patient
    }

    mutating func complete(patient: String, provenance: String) {
        state = .stored
        reason = ""
        self.patient = patient
        self.provenance = provenance
    }

    /// The transaction entry that writes it. Once it is restricted, it stays so.
    var entry: JSONObject {
        let isOpen = state != .stored
        let texts: [(String, String)] =
            [
                ("format", format), ("source", source), ("place", place ?? ""),
                ("classes", isOpen ? classes.sorted().joined(separator: " ") : ""),
            ]
            + options.sorted { $0.key < $1.key }.map { (Self.optionPrefix + $0.key, $0.value) }
        var inputs = texts.filter { !$0.1.isEmpty }.map {
            JSONObject(["type": JSONObject(["text": $0.0]), "valueString": $0.1])
        }
        for case (let name, let file?) in [("original", original), ("corrected", corrected)] {
            inputs.append(
                JSONObject(["type": JSONObject(["text": name]), "valueAttachment": file.attachment])
            )
        }
        // The sensitivity of an unmapped input is unknown, so label it as restricted.
        let labels = JSONObject.labels(patient == nil ? classes : classes.union(["r"]))
        let task = JSONObject([
            "meta": isOpen ? JSONObject(["security": labels]) : nil,
            "identifier": state == .waiting
                ? awaited.map { JSONObject.identifier(Self.system, $0) } : nil,
            "status": state.rawValue, "statusReason": JSONObject(["text": reason]),
            "intent": "order", "code": JSONObject.concept(Self.system, Self.code, "Import review"),
            "description": title,
            "focus": provenance.map { JSONObject.reference("Provenance/\($0)") },
            "for": patient.map { JSONObject.reference("Patient/\($0)") },
            "authoredOn": Instant.format(receivedMs), "input": inputs,
        ])
        return .putting("Task", id: Self.prefix + id, task, etag: version)
    }
}
