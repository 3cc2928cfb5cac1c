import CairnKit
import Orders
import Profiles
import Terminology

/// `QuestionnaireResponse/$extract`. It stores nothing, and answers with a transaction Bundle.
struct ExtractOperation: RouteHandler {
    let context: RouteContext

    func stored(_ input: OperationInput) async throws -> [UInt8] {
        try input.allow(["questionnaire"])
        let stored = try await reader.read(type: "QuestionnaireResponse", id: call.resourceID(0))
        return try await bundle(stored.parsed(), stored.row, input)
    }

    /// - Parameter body: Parameters, or the response itself.
    func posted(_ body: [UInt8]) async throws -> [UInt8] {
        let root: JSONView
        do { root = try JSONDocument(input: body).root } catch {
            throw NodeError(.badRequest, error.description)
        }
        let isBare = root.resourceType == "QuestionnaireResponse"
        let input = try OperationInput(call, parameters: isBare ? nil : root)
        try input.allow(["questionnaire-response", "questionnaire"])
        guard let response = try isBare ? root : input.structures("questionnaire-response").first
        else { throw NodeError(.badRequest, "the parameter questionnaire-response is missing") }
        try validate(response, "QuestionnaireResponse")
        return try await bundle(response, nil, input)
    }

    private func validate(_ resource: JSONView, _ type: String) throws {
        let issues = ResourceValidator().validate(resource, expectedType: type)
        guard issues.contains(where: \.isError) else { return }
        throw NodeError(.unprocessable, "this is not a valid FHIR R4 \(type)", issues: issues)
    }

    private func questionnaire(of response: JSONView, _ input: OperationInput) async throws
        -> JSONView
    {
        if let given = try input.structures("questionnaire").first {
            try validate(given, "Questionnaire")
            return given
        }
        guard let name = response["questionnaire"]?.string,
            let found = try await DefinitionResolver(reader).definition(
                "Questionnaire", name, in: response)
        else {
            throw NodeError(
                .unprocessable, "the response names no Questionnaire that is stored here",
                hint: "check its url and version, or send it as the parameter questionnaire")
        }
        return found
    }

    private func bundle(_ response: JSONView, _ row: VersionRow?, _ input: OperationInput)
        async throws -> [UInt8]
    {
        guard ["completed", "amended"].contains(response["status"]?.string) else {
            throw NodeError(.unprocessable, "the response's status must be completed or amended")
        }
        let form = try await questionnaire(of: response, input)
        let validator = try await ProfileValidator(context)
        let errors = try await BlockingPool.run {
            validator.issues(of: response, against: form).filter(\.isError)
        }
        guard errors.isEmpty else {
            throw NodeError(
                .unprocessable, "the answers do not fit the Questionnaire",
                hint: "check the response against the version of the Questionnaire that it names",
                issues: errors)
        }
        let extraction = try Extraction(
            response, reference: response["id"]?.string.map { "QuestionnaireResponse/\($0)" },
            form)
        guard extraction.hasRules else {
            throw NodeError(
                .unprocessable, "the Questionnaire marks no item for extraction",
                hint: "give items a code and the extension \(JSONView.sdc)observationExtract")
        }
        var patient: JSONView?
        if let id = response.reference("subject")?.id(ofType: "Patient"),
            try reader.referenced(type: "Patient", id: id) != nil
        {
            patient = try await reader.read(type: "Patient", id: id).parsed()
        }
        let formKey = response.identifiers.first?.value(in: Extraction.formSystem)
        do {
            let entries = try extraction.entries(
                of: row.map { formKey ?? "\($0.record)" },
                Plausibility(reader.access, patient: patient)
            ) { type, members, url, condition in
                // A later version replaces what was extracted from it before.
                guard let condition, row?.version != 1 else {
                    return .creating(type, members, fullURL: url, ifNoneExist: condition)
                }
                return .entry(
                    "PUT", "\(type)?\(condition)", resource: JSONObject.resource(type, members),
                    fullURL: url)
            }
            let retracted = try await retractions(of: row, beside: entries)
            return JSONObject.transaction(entries + retracted).bytes
        } catch let error as FormError {
            throw NodeError(.unprocessable, error.sentence)
        }
    }

    /// Entries that retract Observations extracted from earlier versions, if their answers were
    /// removed or they are another patient's.
    private func retractions(of row: VersionRow?, beside entries: [JSONObject]) async throws
        -> [JSONObject]
    {
        guard let row, row.version > 1 else { return [] }
        func key(_ observation: JSONView) -> [String?] {
            observation.identifiers.compactMap { $0.value(in: Extraction.answerSystem) }
                + [observation.reference("subject")?.id(ofType: "Patient")]
        }
        let current = Set(try entries.compactMap { try $0.parsed()["resource"] }.map(key))
        let criteria = [
            ("derived-from", row.reference), ("identifier", Extraction.answerSystem + "|"),
            ("status:not", RecordStatus.enteredInError),
        ]
        return try await QuestionnaireHandler(context: context)
            .search("Observation", criteria, atMost: 2 * Extraction.observationsMax)
            .compactMap { stored in
                let observation = try stored.parsed()
                guard !current.contains(key(observation)) else { return nil }
                return JSONObject.entry(
                    "PUT", stored.row.reference,
                    resource: observation.setting(["status": RecordStatus.enteredInError]),
                    ifMatch: stored.row.etag)
            }
    }
}

extension Extraction {
    /// The identifier system of a response that was saved from a form.
    static let formSystem = "urn:cairn:form"
    fileprivate static let answerSystem = "urn:cairn:answer"

    /// A transaction's entries, with critical values flagged and implausible ones noted.
    ///
    /// - Parameters:
    ///   - response: what identifies it. A second extraction then finds the first one's results.
    ///   - entry: takes the type, members, `fullUrl`, and the search for an earlier extraction.
    /// - Throws: `FormError` for an impossible value.
    func entries(
        of response: String?, _ plausibility: Plausibility,
        entry: (String, JSONObject, String, String?) -> JSONObject
    ) throws -> [JSONObject] {
        try observations.map { key, url, members in
            let parsed = try members.parsed()
            let id = response.map { "\(Digest.sha256(Array("\($0)/\(key)".utf8)))" }
            let doubts = try plausibility.warnings([parsed]).joined(separator: " ")
            let all = members.adding([
                "identifier": id.map { [JSONObject.identifier(Self.answerSystem, $0)] },
                "interpretation": plausibility.criticalInterpretation(parsed).map { [$0] },
                "note": doubts.isEmpty ? nil : [JSONObject(["text": doubts])],
            ])
            let patient = parsed.reference("subject")?.id(ofType: "Patient").map {
                "&patient=\($0)"
            }
            return entry(
                "Observation", all, url,
                id.map { "identifier=\(Self.answerSystem)|\($0)\(patient ?? "")" })
        }
    }
}
