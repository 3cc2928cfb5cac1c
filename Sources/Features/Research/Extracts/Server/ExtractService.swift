import CairnKit
import FoundationEssentials
import Studies
import Views

/// Makes extracts, at the researcher's node. It keeps nothing.
final class ExtractService: Sendable {
    /// One member's rows, or why it gave none.
    private struct Share: Sendable {
        var tables: [(bytes: [UInt8], rows: Int)] = []
        var patients = 0
        var failure: NodeError?
    }

    private let records: Records
    private let own: Identifier
    private let clock: @Sendable () -> UInt64
    private unowned let services: FeatureServices
    /// An extract is made in memory, so one at a time.
    private let turns = KeyedMutex()

    init(_ context: NodeContext) {
        records = context.records
        own = context.identity.member
        clock = context.clock
        services = context.services
    }

    private var source: ExtractSource { services[ExtractSource.self] }
    private var studies: StudyService { services[StudyService.self] }

    /// The tables, the manifest and its signature, as a ZIP archive.
    func archive(_ request: ExtractRequest, by caller: Caller) async throws -> [UInt8] {
        let study = try studies.study(for: caller, named: request.study)
        let run = TableRun(try request.tables(for: study), request.format, nowMs: Int64(clock()))
        let turn = await turns.take(["extract"])
        defer { turn.end() }
        var random = SystemRandomNumberGenerator()
        let question = PageQuestion(
            permit: permitQuestion(study), extract: "\(Identifier(using: &random))",
            types: Set(run.tables.map(\.view.resourceType)).sorted())
        let shares = try await each(of: study) { try await self.share(of: $0, question, run) }
        let given = shares.filter { $0.answer.failure == nil }
        let missing = shares.compactMap { name, share in
            share.failure.map { Manifest.Missing(name: name, reason: $0.message) }
        }
        guard !given.isEmpty else {
            let isRefused = shares.allSatisfy { $0.answer.failure?.code == .forbidden }
            throw NodeError(
                isRefused ? .forbidden : .unavailable,
                "no member contributed to the extract: "
                    + missing.map { "\($0.name): \($0.reason)" }.joined(separator: "; "),
                hint: isRefused
                    ? "an officer of each member can run `cairn study allow-extracts \(study.id)`"
                    : "try again later")
        }
        let files = run.tables.indices.map { place in
            run.file(place, parts: given.map { $0.answer.tables[place] })
        }
        let signingKey = records.committer.engine.stampKey
        let key = try signingKey.publicKey()
        let manifest = try Manifest(
            id: question.extract, created: Instant.format(Int64(clock())),
            format: request.format.rawValue,
            study: .init(id: "\(study.id)", title: study.title, researcher: "\(study.researcher)"),
            members: given.map { .init(name: $0.name, patients: $0.answer.patients) },
            missing: missing, files: files.map(\.entry),
            signer: .init(
                member: try studies.name(of: own), keyId: "\(key.id)", scheme: "\(key.scheme)",
                publicKey: Data(key.bytes))
        ).bytes
        let signature = try signingKey.sign(Manifest.signaturePrefix + manifest)
        return ZipArchive.bytes(
            of: files.map { ($0.entry.name, $0.bytes) }
                + [(Manifest.fileName, manifest), (Manifest.signatureName, signature)])
    }

    /// For each approving member, why it would not contribute now; `nil` if it would.
    func refusals(of study: Study) async throws -> [(name: String, answer: NodeError?)] {
        let question = permitQuestion(study)
        return try await each(of: study) { member in
            do {
                if member == self.own {
                    _ = try await self.source.admit(question, from: member)
                } else {
                    let _: Bool = try await self.services[MemberCalls.self].ask(
                        member, PermitQuestion.call, question)
                }
                return nil
            } catch let error as NodeError { return error }
        }
    }

    /// The member whose node has, or had, this signing key.
    func signer(_ keyID: String) throws -> String {
        guard let id = Digest(hex: keyID), let key = try records.state.keyState(id),
            let node = try Identifier(key.node).flatMap(records.state.node),
            let member = Identifier(node.description_p.member)
        else { throw NodeError(.notFound, "no node of this network has this key") }
        return try studies.name(of: member)
    }

    private func permitQuestion(_ study: Study) -> PermitQuestion {
        PermitQuestion(study: "\(study.id)", height: records.committer.engine.heads.height)
    }

    /// A member that fails halfway gives no rows at all.
    private func share(of member: Identifier, _ first: PageQuestion, _ run: TableRun) async throws
        -> Share
    {
        var question = first
        var share = Share(tables: run.tables.map { _ in ([], 0) })
        while true {
            try run.checkLimits()
            let page: ExtractPage
            do {
                page =
                    member == own
                    ? try await source.page(question, for: member)
                    : try await services[MemberCalls.self].ask(member, PageQuestion.call, question)
            } catch let error as NodeError { return Share(failure: error) }
            let parts = try await BlockingPool.run { try run.rows(of: [UInt8](page.resources)) }
            for (place, part) in parts.enumerated() {
                share.tables[place].bytes += part.bytes
                share.tables[place].rows += part.rows
            }
            share.patients += Int(Int32(clamping: page.patients))
            guard let next = page.next else { return share }
            question.cursor = next
        }
    }

    /// Asks the approving members side by side, and sorts their answers by name.
    private func each<Answer: Sendable>(
        of study: Study, _ ask: @escaping @Sendable (Identifier) async throws -> Answer
    ) async throws -> [(name: String, answer: Answer)] {
        try await study.approvers.concurrentMap {
            (name: try self.studies.name(of: $0), answer: try await ask($0))
        }.sorted { $0.name < $1.name }
    }
}
