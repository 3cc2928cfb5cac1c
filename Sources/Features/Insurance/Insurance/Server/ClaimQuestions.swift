import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract

/// An officer's question on a claim. The provider keeps it in its file.
struct ClaimQuestion: Codable, Sendable {
    let text: String
    let askedMs: UInt64
    /// The provider's Communication that answers it, as `Type/id`.
    var answer: String?
    var answeredMs: UInt64?
}

extension [ClaimQuestion] {
    var isUnanswered: Bool { contains { $0.answer == nil } }
}

/// Carries an officer's questions to the provider, and files the provider's answers.
///
/// An answer is about the patient, so it is a record of the provider's, and reaches the insurer
/// only as the claim's cited records do.
struct ClaimQuestions: InsurancePart {
    let insurance: InsuranceService

    /// On one claim. It bounds what an insurer can add to a provider's file.
    private static let questionsMax = 20
    /// Search keys of a provider's files: with any question, and with an unanswered one.
    static let askedKey = "asked"
    static let unansweredKey = "unanswered"

    // MARK: At the insurer

    /// Sends a question. A question that is still unanswered is not added a second time.
    func ask(_ text: String, on claim: String, _ reader: RecordReader) async throws {
        try parties.requireOfficer(reader)
        let (id, entry) = try ledger.entry(claim, isPolicy: false)
        guard try await insurance.decider.file(id, entry) != nil else {
            throw InsuranceLedger.missing(isPolicy: false)
        }
        let question = InsuranceCall.Question(claim: "\(id)", text: text)
        let _: Bool = try await insurance.calls.ask(entry.member, .ask, question)
    }

    /// The questions on claims, by id. Claims whose bill is withheld, or whose provider does not
    /// answer, are left out.
    func asked(on claims: [ClaimView], _ reader: RecordReader) async throws -> [String:
        [ClaimQuestion]]
    {
        try parties.requireOfficer(reader)
        let entries = try claims.filter { !$0.isBillWithheld }
            .map { try ledger.entry($0.id, isPolicy: false) }.filter { ledger.isOwn($0.1.insurer) }
        return try await Dictionary(grouping: entries, by: \.1.member).concurrentMap {
            try await self.fetch($0.value.map { "\($0.0)" }, from: $0.key)
        }.reduce(into: [:]) { $0.merge($1) { first, _ in first } }
    }

    private func fetch(_ ids: [String], from provider: Data) async throws -> [String:
        [ClaimQuestion]]
    {
        let found: [String: [ClaimQuestion]]
        do {
            found = try await insurance.calls.ask(provider, .questions, ids)
        } catch is NodeError {
            return [:]
        }
        return Dictionary(ids.map { ($0, found[$0] ?? []) }) { first, _ in first }
    }

    // MARK: At the provider

    func take(_ question: InsuranceCall.Question, from insurer: Identifier) async throws {
        let (id, entry) = try ledger.claim(question.claim, sentTo: insurer)
        let text = try InsuranceService.checked(question.text, "question")
        guard !text.isEmpty else { throw NodeError(.badRequest, "the question is empty") }
        guard try await insurance.withholder.permitsBill(question.claim, to: insurer) else {
            throw NodeError(
                .forbidden, "the patient no longer permits telling the insurer about this claim")
        }
        try await change(id, by: try parties.reader(for: entry).request.caller) { questions in
            if questions.contains(where: { $0.answer == nil && $0.text == text }) { return nil }
            guard questions.count < Self.questionsMax else {
                throw NodeError(
                    .conflict, "a claim can have \(Self.questionsMax) questions",
                    hint: "contact the provider directly")
            }
            questions.append(ClaimQuestion(text: text, askedMs: clock()))
            return []
        }
    }

    /// Answers an insurer's call for the questions on its claims.
    func questions(on ids: [String], for insurer: Identifier) async throws -> [String:
        [ClaimQuestion]]
    {
        let asked = try store.names(withAnyOf: [Self.askedKey])
        var all: [String: [ClaimQuestion]] = [:]
        for text in ids.prefix(ClaimViewer.listMax) {
            guard let (id, entry) = try ledger.find(text, isPolicy: false),
                asked.contains(id.fileName(isInsurers: false)), Identifier(entry.insurer) == insurer
            else { continue }
            all[text] = try await questions(on: id)
        }
        return all
    }

    /// The questions on one of this provider's claims, if the caller is staff and may read it.
    func received(on claim: String, _ reader: RecordReader) async throws -> [ClaimQuestion] {
        let (id, entry) = try ledger.entry(claim, isPolicy: false)
        guard parties.isStaff(reader), try insurance.viewer.source(of: entry, reader) != nil else {
            return []
        }
        return try await questions(on: id)
    }

    private func questions(on id: Identifier) async throws -> [ClaimQuestion] {
        let report: ClaimReport? = try await store.read(id.fileName(isInsurers: false))
        return report?.questions ?? []
    }

    /// The claims with an unanswered question, oldest first.
    func unanswered() throws -> [Identifier] {
        try store.names(withAnyOf: [Self.unansweredKey]).compactMap {
            try ledger.find(String($0.suffix(2 * Identifier.size)), isPolicy: false)
        }
        .filter { $0.1.status != .cancelled }.sorted { $0.1.sinceMs < $1.1.sinceMs }.map(\.0)
    }

    /// Answers those of a claim's first `count` questions that are unanswered.
    ///
    /// - Parameter label: a sensitivity code of HL7's ActCode, beside the Claim's own labels.
    func answer(
        _ text: String, toFirst count: Int, on claim: String, label: String?, _ reader: RecordReader
    ) async throws {
        let (id, entry) = try insurance.viewer.providers(claim, reader)
        let text = try InsuranceService.checked(text, "answer")
        // A mere "yes" reveals what the question names.
        let asked = try await questions(on: id).prefix(count).filter { $0.answer == nil }
        let classes = try classes(of: asked.map(\.text) + [text], label: label)
        let write = try await communication(
            text, id: "\(id)-\(count)", classes: classes, about: entry, reader)
        let reference = "\(write.type)/\(write.id)"
        try await change(id, by: reader.request.caller) { questions in
            let open = questions.indices.prefix(count).filter { questions[$0].answer == nil }
            guard open.last == count - 1 else {
                // The response to the first request may have been lost.
                if try await self.text(of: reference, reader) == text { return nil }
                throw NodeError(
                    .conflict, "this question is already answered",
                    hint: "the claim's page shows the answer")
            }
            for place in open {
                questions[place].answer = reference
                questions[place].answeredMs = clock()
            }
            return [write]
        }
        // After a failure the answer is shared when an officer opens the claim.
        _ = await logged("sharing an answer", expecting: .unavailable) {
            try await insurance.discloser.evidence(
                claim, for: try Identifier(field: entry.insurer, of: "insurer"))
        }
    }

    /// The text of an answer; `nil` if it is gone, or the caller may not read it.
    func text(of answer: String, _ reader: RecordReader) async throws -> String? {
        guard let found = try reader.cited(answer) else { return nil }
        return try await reader.opened(found.row).parsed().answerText
    }

    /// The author's label, and the classes of the texts' keywords. Notes are not scanned when they
    /// are stored, but these are written for the insurer.
    private func classes(of texts: [String], label: String?) throws -> Set<String> {
        let security = label.map { JSONObject.coding(ClaimResources.hl7 + "v3-ActCode", $0) }
        let scanned = JSONObject([
            "resourceType": "Communication",
            "meta": security.map { JSONObject(["security": [$0]]) },
            "reasonCode": texts.map { JSONObject(["text": $0]) },
        ])
        return SensitivityLabel(of: try scanned.parsed(), by: records.sensitivity).codes
    }

    private func communication(
        _ text: String, id: String, classes: Set<String>, about entry: WireInsuranceEntry,
        _ reader: RecordReader
    ) async throws -> CaseStore.Write {
        let stored = try await insurance.submitter.submitted(entry)
        let claim = try stored.parsed()
        let resource = JSONObject([
            "resourceType": "Communication", "id": id,
            "meta": classes.isEmpty ? nil : JSONObject(["security": JSONObject.labels(classes)]),
            "status": "completed",
            "subject": claim["patient"]?["reference"]?.string?.first == "#"
                ? nil : claim["patient"],
            "topic": JSONObject(["text": "Answer to the insurer"]),
            "about": [JSONObject.reference(stored.row.reference)],
            "sent": Instant.format(Int64(clamping: clock())),
            "payload": [JSONObject(["contentString": text])],
        ])
        let current = try records.index.found(record: stored.row.record)?.data
        var sidecar = stored.sidecar
        // A pharmacy may know its patient by the dispense alone.
        sidecar.patient =
            try current?.subject
            ?? insurance.discloser.cited(by: claim, reader).compactMap(\.found?.data.subject).first
        sidecar.sensitivity = Choice<Sensitivity>(names: classes)
        sidecar.sensitivity.bits |= current?.sensitivity.bits ?? 0
        sidecar.judgedIn = 0
        return CaseStore.Write(type: "Communication", id: id, json: resource.bytes, like: sidecar)
    }

    /// Changes a claim's questions under its lock.
    ///
    /// - Parameter edit: returns the records to write with the file; `nil` to write nothing.
    private func change(
        _ id: Identifier, by caller: Caller,
        _ edit: (inout [ClaimQuestion]) async throws -> [CaseStore.Write]?
    ) async throws {
        let name = id.fileName(isInsurers: false)
        let turn = await insurance.turns.take([name])
        defer { turn.end() }
        let entry = try await ledger.entry(id)
        guard try !ledger.isErased(entry) else { throw InsuranceLedger.missing(isPolicy: false) }
        guard entry.status != .cancelled else {
            throw ClaimDecider.conflict(entry, "it takes no questions or answers")
        }
        var report: ClaimReport = try await store.read(name) ?? ClaimReport(revision: 0)
        var questions = report.questions ?? []
        guard let writes = try await edit(&questions) else { return }
        report.questions = questions
        try await store.write(
            [try store.file(name, report, keys: report.searchKeys)] + writes, by: caller)
    }
}

extension JSONView {
    /// Of a Communication.
    var answerText: String? { items("payload").first?["contentString"]?.string }
}
