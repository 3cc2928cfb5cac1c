import CairnKit
import FoundationEssentials
import Studies

/// The models that this node fitted, and copies of those of studies that its member approved.
///
/// They are files and no records, because a write would count as a change of the member's data,
/// and the same fit could then not be answered again.
final class ModelStore: MemberCallHandler {
    /// The body of GET /api/v1/models.
    struct Listing: Codable, Sendable {
        /// The newest first.
        let models: [FittedModel]
        /// Researchers' members that did not answer, so that their newest models may be absent.
        let missing: [String]
    }

    /// Asks a researcher's member for the models that this one may have and lacks.
    private struct Fetch: Codable {
        static let call = "models.fetch"

        let known: [String]
    }

    /// Fits are writes, so only copies are ever added at a replica.
    static let declaration = StoreDeclaration("models", .fetched)
    /// Within the limit of a call. The rest comes with the next one.
    private static let fetchBytesMax = 3 << 20
    /// What the nodes of every release accept.
    private static let modelBytesMax = 250 << 10

    private let store: FeatureStore<FittedModel>
    private let own: Identifier
    private unowned let services: FeatureServices

    init(_ context: NodeContext) throws {
        store = try FeatureStore(Self.declaration, context)
        own = context.identity.member
        services = context.services
    }

    func stored(_ id: Identifier) throws -> FittedModel? { try store.read(id) }

    func keep(_ model: FittedModel, as id: Identifier) throws {
        guard try canonicalJSON(model).count <= Self.modelBytesMax else {
            throw NodeError(.tooLarge, "the model exceeds \(Self.modelBytesMax) bytes")
        }
        try store.write(model, as: id)
    }

    /// The studies whose models somebody sees: a researcher's own, and for clinicians those that
    /// their member approves.
    func studies(of caller: Caller) throws -> [Study] {
        let treats = !Permissions.treating.isDisjoint(with: caller.roles)
        return try services[StudyService.self].all().filter {
            $0.researcher == caller.person || treats && $0.approvers.contains(own)
        }
    }

    func list(for caller: Caller) async throws -> Listing {
        let studies = try studies(of: caller)
        let missing = try await fetch(studies)
        return Listing(
            models: try models(of: studies),
            missing: try services[StudyService.self].names(of: missing))
    }

    func model(_ name: String, for caller: Caller) async throws -> FittedModel {
        let studies = try studies(of: caller)
        let id = Identifier(hex: name)
        if let id, try stored(id) == nil { _ = try await fetch(studies) }
        guard let model = try id.flatMap(stored),
            studies.contains(where: { "\($0.id)" == model.study })
        else {
            throw NodeError(
                .notFound, "there is no such model", hint: "`cairn study models` lists them")
        }
        return model
    }

    private func models(of studies: [Study]) throws -> [FittedModel] {
        let ids = Set(studies.map { "\($0.id)" })
        return try store.all().values.filter { ids.contains($0.study) }
            .sorted { ($0.created, $0.id) > ($1.created, $1.id) }
    }

    // MARK: Between members

    /// Gives the members that did not answer.
    private func fetch(_ studies: [Study]) async throws -> [Identifier] {
        let bySponsor = Dictionary(grouping: studies.filter { $0.sponsor != own }, by: \.sponsor)
        let calls = services[MemberCalls.self]
        let questions = try bySponsor.mapValues { Fetch(known: try models(of: $0).map(\.id)) }
        let answers: [(Identifier, [FittedModel]?)] = await questions.concurrentMap {
            ($0.key, try? await calls.ask($0.key, Fetch.call, $0.value))
        }
        for case (let sponsor, let models?) in answers {
            for model in models where model.isWellFormed {
                guard let id = Identifier(hex: model.id), try stored(id) == nil,
                    let study = bySponsor[sponsor]?.first(where: { "\($0.id)" == model.study }),
                    (try? model.specification.check(in: study)) != nil
                else { continue }
                do { try keep(model, as: id) } catch let error as NodeError
                    where error.code == .tooLarge
                {}
            }
        }
        return answers.filter { $0.1 == nil }.map { $0.0 }
    }

    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        guard call.name == Fetch.call else { return nil }
        let known = Set(try call.question(as: Fetch.self).known)
        let studies = try services[StudyService.self].all().filter {
            $0.sponsor == own && $0.approvers.contains(call.member)
        }
        var room = Self.fetchBytesMax
        return try Array(
            models(of: studies).filter { !known.contains($0.id) }.prefix {
                room -= try JSONEncoder().encode($0).count
                return room >= 0
            })
    }
}
