import CairnKit

/// `Patient/$match`.
extension IdentityHandler {
    private static let matchesUsual = 10
    private static let matchesMax = 100

    func match(body: [UInt8]) async throws -> [UInt8] {
        let input = try OperationInput(call, parameters: try Self.parse(body))
        try input.allow(["resource", "onlyCertainMatches", "count", "network"])
        let demographics = try Self.demographics(in: input)
        let count = min(
            try input.integer("count", atLeast: 1) ?? Self.matchesUsual, Self.matchesMax)
        let onlyCertain = try input.flag("onlyCertainMatches") == true
        let reader = try reader
        var people = try reader.patients.people(matching: demographics, atMost: max(count, 2))
        if onlyCertain {
            people.removeAll { $0.grade != .certain }
            // FHIR asks for no result where there is more than one.
            if people.count > 1 { people = [] }
        }
        var entries = try await reader.patients.open(Array(people.prefix(count))).map { match in
            Self.entry(
                "\(call.fhirBase)/\(match.row.reference)",
                JSONValue.raw(try match.stored.served()[...]),
                match.grade, match.score)
        }
        var warnings = reader.withheldCopies.map { [$0.message] } ?? []
        if !reader.access.links.index.isComplete {
            warnings.append("the node is reindexing, so matches may be missing")
        }
        if try input.flag("network") == true {
            let found = try await whereabouts(of: people.first, reader)
            entries += found.holders.filter { !onlyCertain || $0.match.grade == .certain }
                .map(Self.entry)
            warnings += try found.unreached.map {
                "\(try node.access.memberName($0)) did not answer"
            }
        }
        let matches = entries.sorted { $0.score > $1.score }.prefix(count).map(\.json)
        return JSONObject([
            "resourceType": "Bundle", "type": "searchset", "total": matches.count,
            "entry": matches + Self.outcome(warnings),
        ]).bytes
    }

    private static func parse(_ body: [UInt8]) throws -> JSONView {
        do { return try JSONDocument(input: body).root } catch {
            throw NodeError(.badRequest, "\(error)")
        }
    }

    private static func demographics(in input: OperationInput) throws -> Demographics {
        guard let patient = try input.structures("resource").first,
            patient.resourceType == "Patient"
        else { throw OperationInput.malformed("resource", expected: "a Patient") }
        let demographics = Demographics(patient)
        guard !demographics.blockingKeys.isEmpty else {
            throw NodeError(
                .badRequest, "the Patient has too little to match on",
                hint: "give an identifier with its system, a birth date, a given and a family "
                    + "name, a phone number or a street")
        }
        return demographics
    }

    /// Other members are asked only about a stored Patient, so that each request is audited under
    /// it.
    private func whereabouts(of best: Candidate?, _ reader: RecordReader) async throws
        -> Whereabouts
    {
        guard let best, best.grade != .possible, !best.patient.isCopy else {
            throw NodeError(
                .forbidden, "other members are asked only about a patient who is registered here",
                hint: "register the patient first, or omit the parameter network")
        }
        if let refusal = try node.locator.refusal(of: best.patient, for: reader) { throw refusal }
        return try await node.locator.locate(best.patient.record, for: reader, on: .lookUp)
    }

    private typealias Entry = (score: Double, json: JSONObject)

    private static func entry(
        _ url: String, _ resource: some JSONWritable, _ grade: MatchGrade, _ score: Double
    ) -> Entry {
        let mark = JSONObject([
            "url": "http://hl7.org/fhir/StructureDefinition/match-grade",
            "valueCode": grade.rawValue,
        ])
        let search = JSONObject([
            "extension": [mark], "mode": "match", "score": JSONValue.number("\(score)"),
        ])
        return (score, JSONObject(["fullUrl": url, "resource": resource, "search": search]))
    }

    /// A Patient that its member has not shared: an id and a source.
    private static func entry(_ holder: Whereabouts.Holder) -> Entry {
        let source = "urn:cairn:member:\(holder.patient.member)"
        let id = "\(holder.patient.record)"
        let tag = JSONObject.coding(
            "http://terminology.hl7.org/CodeSystem/v3-ObservationValue", "SUBSETTED")
        let patient = JSONObject([
            "resourceType": "Patient", "id": id,
            "meta": JSONObject(["source": source, "tag": [tag]]),
        ])
        return entry("\(source):Patient:\(id)", patient, holder.match.grade, holder.match.score)
    }

    private static func outcome(_ warnings: [String]) -> [JSONObject] {
        guard !warnings.isEmpty else { return [] }
        let issues = warnings.map {
            JSONObject(["severity": "warning", "code": "incomplete", "diagnostics": $0])
        }
        let outcome = JSONObject(["resourceType": "OperationOutcome", "issue": issues])
        return [JSONObject(["resource": outcome, "search": JSONObject(["mode": "outcome"])])]
    }
}
