import CairnKit
import FoundationEssentials
import Studies

/// The criteria and protocols of trials. The researcher's member keeps them, and each member that
/// takes part fetches a copy once. They never change, and hold no patient's data.
final class TrialRegistry: Sendable {
    static let declaration = StoreDeclaration("trials", .fetched)

    /// The file under a study's id. It is written after the protocol's parts.
    private struct Head: Codable {
        let criteria: TrialCriteria
        let parts: Int
    }

    private struct Publication: Codable {
        let criteria: TrialCriteria
        let file: Data
    }

    private static let callName = "trial"
    private static let partBytes = 250 * 1_024
    /// Between two looks for trials that this member lacks.
    private static let pause = Duration.seconds(30)

    private let access: AccessControl
    /// The same store, whose files are of two kinds.
    private let heads: FeatureStore<Head>
    private let parts: FeatureStore<[UInt8]>
    private let retries: RetryQueue<String>
    private let turns = KeyedMutex()

    init(_ context: NodeContext) throws {
        access = context.access
        heads = try FeatureStore(Self.declaration, context)
        parts = try FeatureStore(bytes: Self.declaration, context)
        retries = RetryQueue("trials", context.services, pauses: Self.pause...Self.pause)
    }

    private var studies: StudyService { access.services[StudyService.self] }

    /// `nil` unless this member has its copy.
    func kept(_ study: Study) throws -> Trial? {
        try heads.read(study.id).map {
            Trial(study: study, criteria: $0.criteria, isOpen: study.isEnrolling(at: access.member))
        }
    }

    /// Whether this member has any trial.
    var isInUse: Bool { get throws { try !heads.names().isEmpty } }

    /// The trials of which this member has a copy, the newest first.
    func all() throws -> [Trial] { try studies.all().filter(\.isTrial).compactMap(kept) }

    /// A trial by its study's id, the start of that, or its title. Fetches it if need be.
    func trial(named name: String) async throws -> Trial {
        let study = try study(named: name)
        if study.sponsor != access.member, try kept(study) == nil { try await fetch(study) }
        guard let trial = try kept(study) else { throw Self.unpublished }
        return trial
    }

    private func study(named name: String) throws -> Study {
        let study = try studies.study(named: name)
        guard study.isTrial else {
            throw NodeError(
                .notFound, "this study is no trial: the ledger has no protocol for it",
                hint: "propose a trial with `cairn study propose --protocol FILE`")
        }
        return study
    }

    private static let unpublished = NodeError(
        .notFound, "this trial's criteria and protocol are not published yet",
        hint: "its researcher does that with `cairn trial publish`")

    /// The protocol, checked against the ledger each time.
    func file(of study: Study) throws -> TrialProtocol {
        guard let head = try heads.read(study.id) else { throw Self.unpublished }
        let bytes = try (0..<head.parts).flatMap {
            try parts.read(study.id.derived("\($0)".utf8)) ?? []
        }
        guard let file = try? TrialProtocol(bytes, of: study) else {
            throw NodeError(
                .damaged, "this node's copy of the protocol does not match the ledger",
                hint: "remove \(Self.declaration.path)/\(study.id) from the data directory, and it "
                    + "is fetched or can be published again")
        }
        return file
    }

    /// Publishing the same again changes nothing.
    func publish(_ criteria: TrialCriteria, file: [UInt8], for name: String, by caller: Caller)
        async throws -> Trial
    {
        let study = try study(named: name)
        guard study.researcher == caller.person else {
            throw NodeError(.forbidden, "only the study's researcher publishes its criteria")
        }
        guard !study.isOver else { throw NodeError(.conflict, "this study has ended") }
        try await keep(criteria, file, study)
        guard let trial = try kept(study), trial.criteria == criteria else {
            throw NodeError(
                .conflict, "this trial is already published with other criteria",
                hint: "criteria cannot be changed; propose another study")
        }
        return trial
    }

    private func keep(_ criteria: TrialCriteria, _ bytes: [UInt8], _ study: Study) async throws {
        _ = try (TrialProtocol(bytes, of: study), criteria.eligibility(in: study))
        let turn = await turns.take(["\(study.id)"])
        defer { turn.end() }
        guard try kept(study) == nil else { return }
        let starts = Array(stride(from: 0, to: bytes.count, by: Self.partBytes))
        for (number, start) in starts.enumerated() {
            try parts.write(
                Array(bytes[start...].prefix(Self.partBytes)),
                as: study.id.derived("\(number)".utf8))
        }
        try heads.write(Head(criteria: criteria, parts: starts.count), as: study.id)
    }

    private func fetch(_ study: Study) async throws {
        let found: Publication = try await access.services[MemberCalls.self].ask(
            study.sponsor, Self.callName, "\(study.id)")
        try await keep(found.criteria, [UInt8](found.file), study)
    }

    /// Fetches the open trials that this member lacks.
    ///
    /// - Returns: those whose researcher's member did not answer.
    func fetchAll() async throws -> [Study] { try await fetchLacking().map(\.study) }

    private typealias Failure = (study: Study, error: any Error)

    private func fetchLacking() async throws -> [Failure] {
        let lacking = try studies.all().filter {
            try $0.isEnrolling(at: access.member) && $0.sponsor != access.member && kept($0) == nil
        }
        return await lacking.concurrentMap { study -> Failure? in
            do { try await self.fetch(study) } catch {
                if (error as? NodeError)?.code != .notFound { return (study, error) }
            }
            return nil
        }.compactMap { $0 }
    }
}

extension TrialRegistry: MemberCallHandler {
    func answer(_ call: MemberCall) throws -> (any Encodable)? {
        guard call.name == Self.callName else { return nil }
        let study = try study(named: try call.question())
        guard study.members.contains(call.member) else {
            throw NodeError(.forbidden, "your member was not asked to take part in this trial")
        }
        guard let head = try heads.read(study.id) else { throw Self.unpublished }
        return Publication(criteria: head.criteria, file: Data(try file(of: study).bytes))
    }
}

extension TrialRegistry: PrimaryWorker {
    func run(_ environment: WorkerEnvironment) async {
        while (try? await Task.sleep(for: Self.pause)) != nil {
            await retries.retry("fetch") {
                if let failure = try await fetchLacking().first { throw failure.error }
            }
        }
    }
}
