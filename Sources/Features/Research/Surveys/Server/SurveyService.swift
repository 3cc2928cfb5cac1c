import Contracts
import Crypto
import FeatureKit
import FoundationEssentials
import Identity
import LedgerCore
import NodeSupport
import RecordStore
import Synchronization

/// Keeps a member's surveys, signs their tokens and counts their answers.
final class SurveyService: Sendable {
    /// One value, so that spending a token and counting its answer are one write. It holds sums,
    /// and no answer is stored with its token.
    private struct Stored: Codable, Sendable {
        var survey: Survey
        let key: Data
        /// By option, with the answers that are not published yet.
        var counts: [Int]
        /// The start of each spent nonce.
        var spent = Data()
    }

    /// That a patient got a token, which may reveal a medicine.
    private struct Issuance: PatientRecordValue {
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
    /// Enough that random nonces do not collide.
    private static let spentBytes = 16
    private static let unknown = NodeError(
        .notFound, "this member has no such survey", hint: "`cairn survey list` shows them")

    private let store: FeatureStore<Stored>
    private let issuances: PatientRecordStore<Issuance>
    private let turns = KeyedMutex()
    private let cache = Mutex<(revision: UInt64, surveys: [Survey])?>(nil)

    init(_ context: NodeContext) throws {
        store = try FeatureStore(Self.declaration, context)
        issuances = PatientRecordStore(context)
    }

    func all() throws -> [Survey] {
        let revision = store.revision
        if let known = cache.withLock({ $0 }), known.revision == revision { return known.surveys }
        let surveys = try store.all().values.map(\.survey)
            .sorted { ($0.question.title, $0.id) < ($1.question.title, $1.id) }
        cache.withLock { $0 = (revision, surveys) }
        return surveys
    }

    func survey(_ id: String) throws -> Survey {
        guard let survey = try all().first(where: { $0.id == id }) else { throw Self.unknown }
        return survey
    }

    /// The same question again returns the existing survey: a key is never replaced.
    func create(_ question: SurveyQuestion) throws -> Survey {
        try question.validate()
        let key = try BlindRSA.newKey()
        var survey = Survey(question, modulus: key.modulus)
        try store.update(name(of: survey)) { stored in
            survey = stored?.survey ?? survey
            stored = stored ?? Stored(survey: survey, key: key.der, counts: survey.counts)
        }
        guard survey.id == Survey(question, modulus: survey.modulus).id else {
            throw NodeError(
                .conflict, "\"\(survey.question.title)\" already covers this subject",
                hint: "a subject has one rating and one side-effect survey, which cannot change")
        }
        return survey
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
        let signature = try sign(blinded, for: survey)
        if try await firstRequests(keys).isEmpty {
            guard let evidence, let patient = patients.first else {
                throw NodeError(
                    .forbidden, "your record here does not qualify for this survey",
                    hint: "you need a patient record and, for a medicine, a completed dispense")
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
        let mark = Data(nonce.prefix(Self.spentBytes))
        var repeated = false
        // A repetition is written too, so that its receipt waits for the replicas like the first.
        try store.update(name(of: survey)) { value in
            guard var stored = value else { throw Self.unknown }
            repeated = stride(from: 0, to: stored.spent.count, by: mark.count).contains {
                stored.spent[$0..<$0 + mark.count] == mark
            }
            guard !repeated else { return }
            stored.spent += mark
            for position in positions { stored.counts[position] += 1 }
            let answers = stored.spent.count / mark.count
            if answers.isMultiple(of: survey.question.batch) {
                (stored.survey.answers, stored.survey.counts) = (answers, stored.counts)
            }
            value = stored
        }
        return SurveyReceipt(repeated: repeated)
    }

    private func sign(_ blinded: String, for survey: Survey) throws -> String {
        guard let key = try store.read(name(of: survey))?.key else { throw Self.unknown }
        do { return try BlindRSA.sign(blinded, key: key) } catch is CryptoKitError {
            throw NodeError(
                .unprocessable, "the blinded message does not fit the survey's key",
                hint: "send a hexadecimal number below the modulus, and of the same length")
        }
    }

    private func name(of survey: Survey) throws -> Identifier {
        let digest = SHA256.hash(data: Array(survey.question.subject.utf8))
        return try Identifier(field: Data(digest.prefix(Identifier.size)), of: "survey")
    }
}
