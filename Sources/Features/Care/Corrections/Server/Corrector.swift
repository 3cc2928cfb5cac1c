import CairnKit
import Orders

/// Writes one correction as one transaction: the record's next version, a Provenance with reason
/// and author, and the answers to the requests that it settles.
struct Corrector {
    /// What changes.
    enum Change {
        /// The whole new resource.
        case amend(JSONView)
        case error
        case move(to: VersionRow)
    }

    let node: CairnNode
    let reader: RecordReader
    let stored: StoredVersion
    let resource: JSONView
    /// The Patient under whom the record is filed.
    let patient: VersionRow
    /// `nil` unless a visit is moved or marked as entered in error.
    private(set) var visit: VisitRecords?

    /// Opens a record that the caller may correct.
    ///
    /// - Throws: `NodeError`: `notFound` where it is hidden, `forbidden` for a copy or the wrong
    ///   role, `unprocessable` where it has no such correction.
    init(
        _ correction: Correction, type: String, id: String, _ reader: RecordReader,
        _ node: CairnNode
    ) async throws {
        self.node = node
        self.reader = reader
        stored = try await reader.read(type: type, id: id)
        if let origin = stored.sidecar.origin {
            throw NodeError(
                .forbidden, "\(try node.access.name(ofMember: origin.custodian)) keeps this record",
                hint: "ask its staff to correct it")
        }
        guard Correction.all(for: type).contains(correction),
            let patient = try node.records.index.patient(ofSubject: stored.sidecar.patient)
        else {
            throw NodeError(
                .unprocessable, "this \(type) cannot be corrected in this way",
                hint: "write its next version through the FHIR API")
        }
        guard try reader.corrections.mayCorrect(stored.row) else {
            throw NodeError(
                .forbidden, "you may read this \(type), but not correct it",
                hint: "ask a clinician who treats the patient")
        }
        self.patient = patient
        resource = try stored.parsed()
        if correction == .move { try requireMovable() }
        if type == "Encounter", correction != .amend {
            visit = try await VisitRecords(of: stored, reader)
        }
    }

    /// Refuses to separate a value from its report, or an order from its results.
    private func requireMovable() throws {
        let own = [ReferenceMatch(type: stored.row.type, id: stored.row.fhirID)]
        let subjects = stored.sidecar.patient.map { [$0] } ?? []
        func isNamed(by type: String, _ parameter: String) throws -> Bool {
            let clauses: [IndexClause] = [
                .reference(parameter: parameter, anyOf: own), .subject(anyOf: subjects),
            ]
            let query = IndexQuery(type: type, clauses: clauses, limit: 1)
            return try !node.records.index.rows(query, in: reader.scope).isEmpty
        }
        if try isNamed(by: "DiagnosticReport", "result") {
            throw NodeError(
                .unprocessable, "this value is part of a report",
                hint: "move the report, or mark the value as entered in error")
        }
        for type in ["DiagnosticReport", "Observation"] where try isNamed(by: type, "based-on") {
            throw NodeError(
                .unprocessable, "this order has results", hint: "have its results moved first")
        }
    }

    /// Whether the record, or one of its results, is flagged as critical.
    func isCritical() async throws -> Bool {
        let plausibility = try await plausibility()
        return try await withResults().contains { plausibility.isCritical(try $0.parsed()) }
    }

    func plausibility() async throws -> Plausibility {
        try await Plausibility(
            node.access, patient: node.records.open(patient, for: .rule).parsed())
    }

    /// Refuses a correction of a version that is no longer the newest.
    func requireNewest(_ version: UInt32) throws {
        guard version == stored.row.version else {
            throw NodeError(
                .conflict, "this record has changed since you opened it, so nothing was saved",
                hint: "open it again, and check whether it still needs the correction")
        }
    }

    /// Writes the correction, and returns the `Provenance/id`.
    ///
    /// - Parameters:
    ///   - author: a Reference to the caller.
    ///   - answersRequests: whether open requests about the record are thereby settled.
    /// - Throws: `NodeError` if the record got a newer version since it was opened.
    @discardableResult
    func save(
        _ change: Change, reason: String, author: JSONObject, answersRequests: Bool = true
    ) async throws -> String {
        let (correction, versions, owner) = try await plan(change)
        var entries = [
            Self.provenance(
                correction, versions.map(\.row), owner, reason, author, atMs: node.access.clock())
        ]
        entries += versions.map { Corrector.entry($0.row, $0.resource) }
        entries += try (visit?.appointments ?? []).map {
            let unkept = try $0.parsed().revised(without: ["status"])
            return Corrector.entry($0.row, unkept.adding(["status": "booked"]))
        }
        let moves = MovedRecords(access: node.access)
        if correction == .move {
            entries.append(moves.removal(of: versions.map(\.row), from: patient, by: author))
        }
        let requests = node.access.correctionRequests
        let records = Set(versions.map(\.row.record))
        let settled = answersRequests ? try await requests.waiting(about: records) : []
        // The reason for a move may reveal something about the other patient.
        let outcome = correction == .move ? "Removed from your record" : correction.outcome
        entries += try settled.map {
            try requests.answer(
                $0, outcome: outcome, reason: correction == .move ? nil : reason, by: author)
        }
        let written = try await reader.corrections.write(entries)
        await requests.close(settled)
        // Records the time after which a read counts as a read of the new version.
        await node.access.corrections.refresh()
        let whole = ([stored] + (visit?.going ?? [])).map(\.row)
        if correction == .move {
            try await moves.endResultShares(of: records)
            for follower in node.services.all((any ImportFollower).self) {
                for row in whole {
                    try await follower.refile(row.record, by: reader.request.caller)
                }
            }
        }
        for row in whole where correction == .error && row.type == "DocumentReference" {
            // The document leaves the chart as in a move, so whatever it had ended is reinstated.
            for rule in node.services.all((any MoveRule).self) {
                try await rule.complete(moveOf: row.record) { reader.request.caller }
            }
        }
        return written.first?.reference ?? ""
    }

    private typealias Version = (row: VersionRow, resource: JSONObject)

    private func plan(_ change: Change) async throws -> (Correction, [Version], VersionRow) {
        switch change {
        case .amend(let next):
            return (.amend, try await [(stored.row, amended(next))] + renamed(after: next), patient)
        case .error:
            guard !resource.isEnteredInError else { throw Corrector.retracted }
            let all = try await withResults().filter { try !$0.parsed().isEnteredInError }
            let versions = try all.map {
                ($0.row, Correction.retracted(try $0.parsed(), type: $0.row.type))
            }
            return (.error, versions, patient)
        case .move(let target):
            guard let wrong = stored.sidecar.patient,
                try node.records.index.subject(of: target.record) != wrong
            else {
                throw NodeError(
                    .unprocessable, "the record is already filed under this patient",
                    hint: "choose the patient to whom it belongs")
            }
            // A copy goes when its share ends, and the record would be in nobody's chart.
            guard try node.records.index.found(record: target.record)?.data.share == nil else {
                throw NodeError(
                    .unprocessable, "this patient is registered only at another member",
                    hint: "register them here first")
            }
            var all = try await withResults()
            for document in all {
                let imported = try await reader.corrections.entries(importedFrom: document)
                all += imported.filter { !all.map(\.row).contains($0.row) }
            }
            // Earlier reasons are about the right patient's data, too.
            let reasons = try await reader.withoutRoleLimits().corrections.provenances(
                of: all.map(\.row))
            guard try reasons.allSatisfy({ try reader.lookup.knows($0.row.reference) }) else {
                throw NodeError(
                    .forbidden, "this record has earlier corrections that your role cannot move",
                    hint: "ask a doctor or a nurse to move it")
            }
            all += reasons
            let words = Reassignment.words(
                of: try await node.records.open(patient, for: .rewrite).parsed(),
                besides: try await node.records.open(target, for: .rewrite).parsed())
            let move = Reassignment(
                index: node.records.index, wrong: wrong, patient: target,
                moving: Set(all.map(\.row.reference)), words: words)
            return (.move, try all.map { ($0.row, try move.moved(try $0.parsed())) }, target)
        }
    }

    private static let retracted = NodeError(
        .conflict, "this record is marked as entered in error", hint: "enter a new record instead")

    private func amended(_ next: JSONView) async throws -> JSONObject {
        guard !resource.isEnteredInError else { throw Corrector.retracted }
        guard PatientCompartment.subject(of: next) == PatientCompartment.subject(of: resource),
            !next.isEnteredInError
        else {
            throw NodeError(
                .unprocessable, "an amendment cannot change the patient or retract the record",
                hint: "use the action move or error")
        }
        guard try extracted().isEmpty else {
            throw NodeError(
                .unprocessable, "values in the chart were made from these answers",
                hint: "mark the answers as entered in error, then open them and choose Enter again")
        }
        try requireCodedDosage(next)
        try await reader.medicationGate?.requireSafe(next, after: stored, reader)
        let numbers = [resource, next].map {
            $0.quantity("valueQuantity")?.displayText ?? $0["valueString"]?.string
        }
        if numbers[0] != numbers[1], let flag = try await plausibility().missingFlag(next) {
            throw NodeError(
                .unprocessable, "the new value is beyond a critical limit",
                hint:
                    "set the interpretation to \(flag.lowercased()), so that the doctor is alerted")
        }
        let sides = [resource, next].map { $0.revised(without: ["note"]).bytes }
        return Correction.amended(next, type: stored.row.type, isAddition: sides[0] == sides[1])
    }

    /// Refuses a dosage that changes only in words, against which no dose could be compared.
    private func requireCodedDosage(_ next: JSONView) throws {
        guard MedicationList.types.contains(stored.row.type),
            DosageText.words(of: next) != DosageText.words(of: resource)
        else { return }
        let codes = try [resource, next].map { side -> String? in
            let steps = side.items("dosageInstruction") + side.items("dosage")
            let coded = steps.map { JSONObject(copying: $0, without: ["text"]) }
            return DosageText.words(of: try JSONObject(["dosage": coded]).parsed())
        }
        guard codes[0] != codes[1], Regimen(next).isCoded else {
            throw NodeError(
                .unprocessable, "a dose cannot be amended in free text",
                hint: "choose Change on the patient's medication list")
        }
    }

    /// The Observations that were made from a questionnaire's answers.
    private func extracted() throws -> [FoundRecord] {
        guard stored.row.type == "QuestionnaireResponse" else { return [] }
        let own = ReferenceMatch(type: stored.row.type, id: stored.row.fhirID)
        let clauses: [IndexClause] = [
            .reference(parameter: "derived-from", anyOf: [own]), CopyMark.absent,
            .subject(anyOf: stored.sidecar.patient.map { [$0] } ?? []),
        ]
        return try node.records.index.rows(
            IndexQuery(type: "Observation", clauses: clauses, limit: .max), in: reader.scope)
    }

    /// The record, with the results that a report, panel or questionnaire consists of, or with
    /// the records of a visit.
    func withResults() async throws -> [StoredVersion] {
        var all = try await [stored] + reader.opened(all: extracted()) + (visit?.going ?? [])
        var next = 0
        while next < all.count {
            let whole = try all[next].parsed()
            next += 1
            // A culture's susceptibilities may be in reports of their own.
            for child in stored.row.type == "DiagnosticReport" || visit != nil
                ? try await children(of: all[next - 1].row) : []
            {
                let reports = try await naming(child.row, "DiagnosticReport", "result")
                all += reports.filter { !all.map(\.row).contains($0.row) }
            }
            for part in whole.references("result") + whole.references("hasMember") {
                guard let id = part.id(ofType: "Observation"),
                    let found = try reader.referenced(type: "Observation", id: id),
                    found.data.subject == stored.sidecar.patient, found.data.share == nil,
                    !all.contains(where: { $0.row.record == found.row.record })
                else { continue }
                all.append(try await reader.read(type: "Observation", id: id))
            }
        }
        return all
    }

    /// The Provenance of a correction. Its last target files it under the patient.
    static func provenance(
        _ correction: Correction, _ rows: [VersionRow], _ patient: VersionRow, _ reason: String,
        _ author: JSONObject, atMs: UInt64
    ) -> JSONObject {
        let targets =
            rows.filter { $0.type != "Provenance" }
            .map { "\($0.reference)/_history/\($0.version + 1)" } + [patient.reference]
        let own = JSONObject.coding(Correction.system, correction.rawValue)
        let standard = JSONObject.coding(
            "http://terminology.hl7.org/CodeSystem/v3-DataOperation",
            correction == .error ? "NULLIFY" : "UPDATE")
        return .creating(
            "Provenance",
            JSONObject([
                "meta": JSONObject(["tag": [own]]),
                "target": targets.map { JSONObject.reference($0) },
                "recorded": Instant.format(Int64(clamping: atMs)),
                "reason": [JSONObject(["text": reason])],
                "activity": JSONObject(["coding": [own, standard], "text": correction.outcome]),
                "agent": [JSONObject(["who": author])],
            ]))
    }

    /// A patch rather than a PUT: that leaves alone the references which were resolved before.
    static func entry(_ row: VersionRow, _ resource: JSONObject) -> JSONObject {
        let operation = JSONObject([
            "op": "replace", "path": JSONValue.keeping(""), "value": resource,
        ])
        let patch = JSONObject([
            "resourceType": "Binary", "contentType": JSONPatch.mediaType,
            "data": Base64.encode([operation].jsonValue.bytes),
        ])
        return .entry("PATCH", row.reference, resource: patch, ifMatch: row.etag)
    }
}

extension AccessControl {
    func name(ofMember member: Identifier) throws -> String {
        try state.member(member)?.description_p.name ?? "Another member"
    }
}
