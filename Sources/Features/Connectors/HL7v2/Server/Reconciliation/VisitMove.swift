import CairnKit
import HL7v2Parser
import PatientIdentity

/// Moves visits to the message's patient (A45), renumbers them (A50) or merges them (A42). Each
/// step can be repeated after an interruption.
struct VisitMove {
    private let message: FeedMessage
    private let patient: VersionRow
    private let reader: RecordReader
    /// The event of a visit that this message has moved, so that a resend does not move it again.
    private let done: String
    private var records: Records { reader.records }

    /// The elements by which a record belongs to another record.
    private static let owners = [
        "authorizingPrescription", "basedOn", "context", "derivedFrom", "encounter", "partOf",
        "request",
    ]
    /// The elements by which a record names its parts.
    private static let parts = ["hasMember", "imagingStudy", "result", "specimen"]

    init?(_ message: FeedMessage, key: String, to id: String, as reader: RecordReader) throws {
        guard let row = try reader.records.index.current(type: "Patient", fhirID: id) else {
            return nil
        }
        self.message = message
        patient = row
        self.reader = reader
        done = "moved." + key.prefix(8)
    }

    /// The visits to move, for the message's Provenance. The message names two patients, and so is
    /// withheld like every original of a moved record.
    static func targets(of message: FeedMessage, _ context: ImportContext) async throws
        -> [JSONObject]
    {
        var targets: [JSONObject] = []
        for visit in message.changes.visits {
            guard let number = visit.former.stated(),
                let prior = try PatientResolver(context.reader).patient(
                    withAnyOf: visit.patient.compactMap { $0.stated() }),
                prior.reference != context.patient
            else { continue }
            targets += try await RecordFinder(prior, context.reader, message.zone).visits(number)
                .map { .unchanged($0.reference) }
        }
        // No moved record causes the original to be withheld yet, so withhold it here. A queued
        // file must stay readable for its replay.
        if message.event == "A45", targets.isEmpty, !context.original.hasPrefix("Binary/") {
            return [Original.withholding([context.original], of: context.patient, context.reader)]
        }
        return targets
    }

    func run() async throws {
        do { try await apply() } catch let error as Unmappable where message.event == "A45" {
            throw error.contesting("MRG-1")
        }
    }

    private func apply() async throws {
        var left = 0
        for visit in message.changes.visits {
            guard let former = visit.former.stated(), let number = visit.number.stated() else {
                continue
            }
            let prior = try PatientResolver(reader).patient(
                withAnyOf: visit.patient.compactMap { $0.stated() })
            if prior?.record != patient.record, prior != nil || message.event == "A45" {
                left += try await move(former, from: prior)
            }
            if former["value"] != number["value"] { try await renumber(former, as: number) }
        }
        guard left > 0 else { return }
        throw Unmappable(
            "The visit was moved. The patient in MRG-1 still has \(left) of its period's "
                + "reports, orders and studies, which name no visit. Move those that belong to "
                + "it, then replay this."
        )
    }

    private func finder(_ patient: VersionRow) throws -> RecordFinder {
        try RecordFinder(patient, reader, message.zone)
    }

    /// - Returns: how many records may belong to the visit, but stay.
    private func move(_ number: JSONValue, from prior: VersionRow?) async throws -> Int {
        var left = 0
        if let prior, let visit = try await finder(prior).visits(number).first {
            guard visit[latest: done] == nil else { return 0 }
            left = try await carry(visit, from: prior)
        }
        var finder = try finder(patient)
        finder.moved = try await MovedCandidates(
            of: Set(FHIRDefinitions.shared.resourceTypes), finder.step)
        let source = try prior.map { try self.finder($0).step.subjects } ?? []
        for visit in try await finder.visits(number) {
            let notes = try visit.row.map { try records.index.provenances("entity", $0) } ?? []
            let removals = notes.filter { $0.data.subject.map(source.contains) == true }
            guard !removals.isEmpty else { continue }
            guard visit[latest: done] == nil else { return left }
            let moved = try removals.flatMap {
                try records.index.references("entity", of: $0.row.record)
            }
            let arrived = try await finder.step.records(
                Set(moved.map { "\($0.type)/\($0.id)" }).sorted())
            // The numbers of the visit and its orders are this patient's now.
            let foreign = message.changes.visits.flatMap(\.patient).compactMap { $0["value"]?.text }
            for record in arrived where record.content["identifier"]?["value"] == nil {
                record.content["identifier"] = .array(
                    finder.moved.content(of: record).identifiers.filter {
                        !foreign.contains($0["value"]?.string ?? "")
                    })
            }
            finder.moved = MovedCandidates()
            try await finder.join(arrived, withTwinsAfter: nil, of: patient.reference)
            visit[latest: done] = message.source.time
            try await finder.commit()
            return left
        }
        throw Unmappable(
            "The patient in MRG-1 has no visit with the number in MRG-5. It is moved when it "
                + "arrives.",
            awaiting: [FeedMessage.name("Encounter", number["value"]?.string ?? "")]
                + message.patientNames)
    }

    /// Moves a visit with all that belongs to it, or nothing.
    private func carry(_ visit: ReconciledRecord, from prior: VersionRow) async throws -> Int {
        var rest: [ReconciledRecord] = []
        for row in try finder(prior).step.subjects.flatMap({
            try records.index.records(ofSubject: $0)
        })
        where !row.deleted && RecordMoves.isMovable(row.type) && row.reference != visit.reference {
            rest.append(try ReconciledRecord(try await records.open(row, for: .rewrite)))
        }
        var moving = [ReconciledRecord]()
        var added = [visit]
        while !added.isEmpty {
            moving += added
            let owners = Set(added.map(\.reference))
            let parts = Set(added.flatMap { Self.parts.flatMap($0.content.references) })
            let orders = added.filter { ["DiagnosticReport", "ServiceRequest"].contains($0.type) }
            let accessions = Set(
                orders.flatMap(\.content.identifiers).compactMap { $0["value"]?.string })
            let split = rest.partition { record in
                let content = record.content
                guard content.visits.isEmpty else {
                    return content.visits.contains(visit.reference)
                }
                return parts.contains(record.reference)
                    || !owners.isDisjoint(with: Self.owners.flatMap(content.references))
                    || record.type == "ImagingStudy"
                        && content.identifiers.contains {
                            accessions.contains($0["value"]?.string ?? "")
                        }
            }
            added = Array(rest[split...])
            rest = Array(rest[..<split])
        }
        let refusal = Unmappable(
            "The sender may not move all records of this visit. A clinician can replay it.")
        guard let mover = reader.access.services.all((any RecordMover).self).first else {
            throw refusal
        }
        do {
            var versions: [StoredVersion] = []
            for row in moving.compactMap(\.row) {
                versions.append(try await reader.read(type: row.type, id: row.fhirID))
            }
            try await mover.move(versions, from: prior, to: patient, as: reader)
        } catch let error as NodeError where [.forbidden, .notFound].contains(error.code) {
            throw refusal
        }
        return try rest.count {
            try $0.content.mayBelong(to: visit.content) && reader.lookup.knows($0.reference)
        }
    }

    private func renumber(_ former: JSONValue, as number: JSONValue) async throws {
        let finder = try finder(patient)
        let old = try await finder.visits(former).first
        guard let visit = try await finder.visits(number).first ?? old else { return }
        if let old, old !== visit {
            // When two visits are merged, the surviving visit's state applies.
            if message.event == "A42" {
                visit.assume(
                    ["meta": ["security": old.content["meta"]?["security"]]],
                    at: message.source.time)
            } else {
                visit.absorb(old)
            }
            finder.step.delete(old)
            try await finder.redirect([old.reference: visit.reference])
        }
        let known = visit.content.identifiers
        if !known.contains(where: number.isSameNumber) {
            visit.content["identifier"] = .array([number] + known)
        }
        visit.retire([known.first { $0["value"] == former["value"] } ?? former])
        try await finder.commit()
    }
}

extension RecordFinder {
    func visits(_ number: JSONValue) async throws -> [ReconciledRecord] {
        try await all(Wanted(type: "Encounter", content: ["identifier": [number]], sender: nil))
    }
}

extension JSONValue {
    fileprivate var visits: [String] {
        references("encounter") + (self["context"]?.references("encounter") ?? [])
    }

    /// Whether it is a report, an order or a study from a visit's period that names no visit.
    fileprivate func mayBelong(to visit: JSONValue) -> Bool {
        func range(_ time: JSONValue?) -> (lowMs: Int64, highMs: Int64)? {
            time?.string.flatMap(FHIRTime.range)
        }
        let types = ["DiagnosticReport", "ImagingStudy", "MedicationRequest", "ServiceRequest"]
        guard visits.isEmpty, types.contains(self["resourceType"]?.string ?? "") else {
            return false
        }
        guard let time = range(self["effectiveDateTime"] ?? self["started"] ?? self["authoredOn"])
        else { return true }
        return time.highMs >= range(visit["period"]?["start"])?.lowMs ?? .min
            && time.lowMs <= range(visit["period"]?["end"])?.highMs ?? .max
    }
}
