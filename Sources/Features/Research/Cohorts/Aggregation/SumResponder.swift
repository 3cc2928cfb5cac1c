import CairnKit
import FoundationEssentials
import Studies
import StudiesContract
import SwiftProtobuf

/// Secure aggregation at a member that holds patients.
final class SumResponder: MemberCallHandler {
    private enum Stage {
        /// The private key.
        case offered(Data)
        /// Kept because a call may arrive twice. The part is `nil` if it failed.
        case used(Digest, Summand?)
    }

    /// The most open rounds per study, so that one study cannot evict another's. A round lasts
    /// seconds.
    private static let roundsMax = 64
    /// Writes reach the index in nearly chronological order, so the newest few versions reveal any
    /// new write.
    private static let versionsCompared = 32
    /// How long to wait for the asking node's newest block. Shorter than that node's call timeout.
    private static let blockWaitMs = 3_000

    private let records: Records
    private let identity: NodeIdentity
    private let clock: @Sendable () -> UInt64
    private unowned let services: FeatureServices
    /// By study, the oldest first. A restart forgets the keys, and so ends their rounds.
    private let rounds = Mutex<[Identifier: [(key: Data, stage: Stage)]]>([:])
    private let turns = KeyedMutex()

    init(_ context: NodeContext) {
        records = context.records
        identity = context.identity
        clock = context.clock
        services = context.services
    }

    private var studies: StudyService { services[StudyService.self] }

    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        switch call.name {
        case SumOpening.call: try await offer(try call.question(), to: call.member)
        case SumOrder.call: try await part(try call.question(), for: call.member)
        default: nil
        }
    }

    func offer(_ opening: SumOpening, to member: Identifier) async throws -> SumOffer {
        let engine = records.committer.engine
        if opening.height > 0 {
            _ = await engine.heads.wait(above: opening.height - 1, atMostMs: Self.blockWaitMs)
        }
        guard engine.heads.height >= opening.height, records.index.reindexing.state.upgrade == nil
        else {
            throw NodeError(.unavailable, "the member's node is catching up")
        }
        let study = try studies.study(opening.study, askedBy: member)
        let id = study.id
        let version = try await BlockingPool.run { try self.dataVersion(study) }
        let secret = Curve25519.KeyAgreement.PrivateKey()
        let key = secret.publicKey.rawRepresentation
        rounds.withLock {
            $0[id] =
                ($0[id] ?? []).suffix(Self.roundsMax - 1)
                + [(key, .offered(secret.rawRepresentation))]
        }
        return SumOffer(
            node: "\(identity.node)", key: key,
            signature: Data(try engine.stampKey.sign(SumOffer.message(study: id, key: key))),
            dataVersion: version)
    }

    /// A version that changes with every write and every research choice, which the ledger shows
    /// anyway. If it covered only what a query matches, a changed answer would reveal that a
    /// patient had joined the cohort. The set of participants is included to cover objections,
    /// which no counter shows.
    private func dataVersion(_ study: Study) throws -> String {
        let newest = IndexHistoryQuery(
            type: nil, sinceMs: nil, limit: Self.versionsCompared, cursor: nil)
        let (versions, last, key) = try records.index.ask {
            (
                try $0.history(newest, in: .whole).versions, try $0.lastPosition,
                $0.rootOfOtherIndices
            )
        }
        let state = records.state.overlay
        let counters =
            "\(last) \(try state.choiceRevision(of: identity.member)) "
            + "\(try state.research().sinceMs)"
        let input =
            try studies.participants(of: study).version.bytes + Array(counters.utf8)
            + versions.flatMap(\.version.locator.bytes)
        // The index's key changes with each erasure.
        let version = HKDF<SHA256>.deriveKey(
            inputKeyMaterial: key ?? identity.keys.storageRoot,
            salt: Array("cairn/v1/data-version".utf8), info: input, outputByteCount: 16)
        return version.withUnsafeBytes { Hex.encode([UInt8]($0)) }
    }

    func part(_ order: SumOrder, for member: Identifier) async throws -> Summand {
        let digest = try order.digest
        guard let id = Identifier(hex: order.study),
            let key = order.offers.first(where: { $0.node == "\(identity.node)" })?.key,
            let source = services.all((any SummandSource).self).first(where: {
                $0.sumName == order.question.name
            })
        else { throw NodeError(.badRequest, "the sum is not for this node, or of an unknown kind") }
        let study = try await studies.admit(
            id, askedBy: member, query: digest, epsilon: order.question.milliEpsilon,
            height: order.height)
        let members = try members(of: order.offers, in: study)
        // The researcher's node knows its own noise, so another member adds the larger one.
        let share = NoiseShare(
            members: members.count,
            coversAll: members.first { $0 != study.sponsor } == identity.member)
        let turn = await turns.take(["\(digest)"])
        defer { turn.end() }
        switch use(key, of: id, for: digest) {
        case .used(digest, let part?): return part
        case .offered(let secret):
            let participants = try await BlockingPool.run {
                try self.studies.participants(of: study)
            }
            let plain = try await source.summand(order.question, of: study, participants, share)
            try await studies.recordUse(of: participants, query: digest)
            let masked = try PairwiseMasks.masked(
                plain.values, by: try .init(rawRepresentation: secret),
                among: order.offers.map(\.key), round: digest.bytes)
            let part = Summand(values: masked, labels: plain.labels)
            _ = use(key, of: id, for: digest, part)
            return part
        default: throw NodeError(.conflict, "the key of this sum was used or has expired")
        }
    }

    /// Destroys the private key or keeps the part, and gives the stage that the round had.
    private func use(_ key: Data, of study: Identifier, for digest: Digest, _ part: Summand? = nil)
        -> Stage?
    {
        rounds.withLock { rounds in
            guard let place = rounds[study]?.firstIndex(where: { $0.key == key }),
                let stage = rounds[study]?[place].stage
            else { return nil }
            if case .used = stage, part == nil { return stage }
            rounds[study]?[place].stage = .used(digest, part)
            return stage
        }
    }

    /// Each key must come from a different member of the study.
    private func members(of offers: [SumOffer], in study: Study) throws -> [Identifier] {
        var open = Set(study.members)
        return try offers.map { offer in
            let message = SumOffer.message(study: study.id, key: offer.key)
            guard let id = Identifier(hex: offer.node), let node = try records.state.node(id),
                !node.retired, let member = Identifier(node.description_p.member),
                open.remove(member) != nil,
                try records.state.keys(node.stampKeys).contains(where: {
                    $0.verifies([UInt8](offer.signature), over: message)
                })
            else { throw NodeError(.forbidden, "a key of the sum is not from one of its members") }
            return member
        }
    }
}
