import CairnKit
import FoundationEssentials

/// Keeps a member's surveys, signs their tokens and counts their answers.
final class SurveyService: Sendable {
    /// One value, so that spending a token and counting its answer are one write.
    struct Stored: Codable, Sendable {
        var survey: Survey
        var ballots: Ballots?
    }

    /// That a patient got a token, which may reveal a medicine.
    struct Issuance: PatientRecordValue {
        static let kind = "survey-token"

        let keys: [String]
        let blinded, patient, evidence: String
        let sensitivity: UInt32

        var filing: PatientFiling {
            PatientFiling(
                name: keys[0], patient: Identifier(hex: patient),
                sources: [Identifier(hex: evidence)].compactMap { $0 }, keys: keys,
                sensitivity: Choice(bits: sensitivity))
        }
    }

    static let declaration = StoreDeclaration("surveys")
    private static let closed = NodeError(
        .gone, "this survey is closed", hint: "`cairn survey list` shows the open ones")
    private static let unknown = NodeError(
        .notFound, "this member has no such survey", hint: "`cairn survey list` shows them")

    let records: Records
    let links: (any PatientLinkSource)?
    private let store: FeatureStore<Stored>
    let issuances: PatientRecordStore<Issuance>
    private let turns = KeyedMutex()
    private let cache = Mutex<(revision: UInt64, surveys: [Survey])?>(nil)

    init(_ context: NodeContext) throws {
        store = try FeatureStore(Self.declaration, context)
        issuances = PatientRecordStore(context)
        records = context.records
        links = context.services.all((any PatientLinkSource).self).first
    }

    var isPrimary: Bool { issuances.isWritable }

    /// The newest first.
    func all() throws -> [Survey] {
        let revision = store.revision
        if let known = cache.withLock({ $0 }), known.revision == revision { return known.surveys }
        let surveys = try store.all().values.map(\.survey).sorted { $0.number > $1.number }
        cache.withLock { $0 = (revision, surveys) }
        return surveys
    }

    func survey(_ id: String) throws -> Survey {
        guard let survey = try all().first(where: { $0.id == id }) else { throw Self.unknown }
        return survey
    }

    /// Commits a new key to the ledger. The same question again returns the open survey.
    func create(_ question: SurveyQuestion, by caller: Caller) async throws -> Survey {
        try question.validate()
        let turn = await turns.take(["create"])
        defer { turn.end() }
        if let open = try all().first(where: {
            $0.isOpen && $0.question.subject == question.subject
        }) {
            guard open.question != question else { return open }
            throw NodeError(
                .conflict, "survey \(open.number) already covers this subject",
                hint: "to replace it, first run `cairn survey close \(open.number)`")
        }
        let key = try BlindRSA.newKey()
        var number = 1
        while try records.state.record(Survey.record(numbered: number)) != nil { number += 1 }
        let survey = Survey(question, modulus: key.modulus, number: number)
        let record = try Survey.record(numbered: number)
        // A crash between these writes only leaves the number unused.
        try await commit(survey.id, as: record, by: caller)
        try store.write(Stored(survey: survey, ballots: Ballots(key: key.der)), as: record)
        return survey
    }

    /// Keeps only the published results: the other answers are too few to publish.
    func close(_ id: String, as status: Survey.Status = .closed) throws -> Survey {
        try update(survey(id)) { stored in
            if stored.survey.isOpen { stored.survey.status = status }
            stored.ballots = nil
        }
        return try survey(id)
    }

    /// Signs one blinded message for each person and survey, as often as it is sent.
    ///
    /// - Parameters:
    ///   - patients: the person's Patient records, so that a second account gets no second token.
    ///   - evidence: the record that entitles them, with which the issuance is erased.
    func issue(
        _ blinded: String, for survey: Survey, to person: Identifier, patients: [Identifier],
        evidence: FoundRecord?
    ) async throws -> String {
        let keys = Set([person] + patients).map { "\(survey.id)/\($0)" }.sorted()
        let turn = await turns.take(keys)
        defer { turn.end() }
        guard let ballots = try store.read(Survey.record(numbered: survey.number))?.ballots else {
            throw Self.closed
        }
        let signature = try sign(blinded, key: ballots.key)
        if try await firstRequests(keys).isEmpty {
            guard let evidence, let patient = patients.first else {
                throw NodeError(
                    .forbidden, "your record here does not qualify for this survey",
                    hint: "you need a patient record and, for a medicine, a completed dispense")
            }
            // An issuance has a row but no value while its erasure is under way.
            guard !([person] + patients).contains(where: ballots.bars),
                try keys.allSatisfy({ try issuances.rows(withKey: $0).isEmpty })
            else {
                throw NodeError(
                    .forbidden,
                    "records of yours were erased, so it is unknown whether you had a token",
                    hint: "a token that you have still works, and you can answer later surveys")
            }
            try await issuances.put(
                Issuance(
                    keys: keys, blinded: blinded, patient: "\(patient)",
                    evidence: "\(evidence.row.record)", sensitivity: evidence.data.sensitivity.bits)
            )
        }
        // Read again: an earlier write that seemed to fail may have been accepted meanwhile.
        guard try await firstRequests(keys).contains(blinded) else {
            throw NodeError(
                .conflict, "you already have a token for this survey",
                hint: "use the browser or the file with which you first asked")
        }
        return signature
    }

    private func firstRequests(_ keys: [String]) async throws -> [String] {
        var found: [String] = []
        for key in keys {
            found += try await issuances.all(withKey: key).prefix(1).map(\.value.blinded)
        }
        return found
    }

    func count(_ answer: SurveyAnswer) throws -> SurveyReceipt {
        let survey = try survey(answer.survey)
        guard let nonce = Hex.decode(answer.nonce), nonce.count == Token.nonceBytes,
            try BlindRSA.isValid(
                answer.signature, of: survey.id + answer.nonce, modulus: survey.modulus)
        else {
            throw NodeError(
                .unprocessable, "the token is not valid for this survey",
                hint: "check that it was copied completely")
        }
        let positions = try survey.question.positions(of: answer.choices)
        var repeated = false
        // A repetition is written too, so that its receipt waits for the replicas like the first.
        try update(survey) { stored in
            guard var ballots = stored.ballots else { throw Self.closed }
            repeated = !ballots.cast(positions, nonce: nonce, in: &stored.survey)
            stored.ballots = ballots
        }
        return SurveyReceipt(repeated: repeated)
    }

    private func sign(_ blinded: String, key: Data) throws -> String {
        do { return try BlindRSA.sign(blinded, key: key) } catch is CryptoKitError {
            throw NodeError(
                .unprocessable, "the blinded message does not fit the survey's key",
                hint: "send a hexadecimal number below the modulus, and of the same length")
        }
    }

    func update(_ survey: Survey, _ change: (inout Stored) throws -> Void) throws {
        try store.update(Survey.record(numbered: survey.number)) { value in
            guard var stored = value else { throw Self.unknown }
            try change(&stored)
            value = stored
        }
    }
}
