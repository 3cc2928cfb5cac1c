import Backup
import BreakGlass
import CairnKit
import FoundationEssentials
import Sharing

/// Opens the emergency set of a patient whose custodian's node does not answer: what other members'
/// nodes keep of it, put together out of as many parts as that takes.
struct EmergencySetOpener: EmergencySetSource {
    let holdings: EscrowHoldings
    let receiver: ShareReceiver
    let connect: HolderConnection.Connect

    private typealias Answer = (url: String, bytes: Result<[UInt8], any Error>)

    /// Opens the sets that the identifier leads to, and keeps those that match.
    func open(
        _ glass: BrokenGlass, of custodian: Identifier, at start: ContinuousClock.Instant,
        unless isAnswered: () throws -> Bool, willStore: (Bool) async throws -> Void
    ) async throws {
        let all = try holdings.sets(of: glass.terms.wanted, at: custodian)
        var problems: [NodeError] = []
        for id in all {
            do {
                try await open(id, glass, of: custodian, at: start, unless: isAnswered) {
                    try await willStore(all.count > 1)
                }
            } catch let error as NodeError {
                // One that does not open yet is tried again, and keeps no other back.
                problems.append(error)
            }
        }
        if let problem = problems.last(where: { $0.code != .notFound }) { throw problem }
        if let problem = problems.first, problems.count == all.count { throw problem }
    }

    /// Asks all holders at once, and goes on with the first that suffice. Does nothing where this
    /// node has no part: it does not know whom to ask.
    ///
    /// - Parameters:
    ///   - start: it connects before, and says who is wanted from then on.
    ///   - isAnswered: asked at that moment: whether the set is not needed any more.
    ///   - willStore: called before the set is stored, while spare connections are still closing.
    /// - Throws: `NodeError.unavailable` with who did not answer, and why.
    private func open(
        _ id: Identifier, _ glass: BrokenGlass, of custodian: Identifier,
        at start: ContinuousClock.Instant, unless isAnswered: () throws -> Bool,
        willStore: () async throws -> Void
    ) async throws {
        let wanted = glass.terms.wanted
        guard try !isAnswered(), let own = try holdings.set(of: wanted, at: custodian, id) else {
            return
        }
        var plan = WireEscrowPlan()
        plan.owner = custodian.bytes.field
        let parts = EscrowRecovery(
            plan: plan, network: holdings.identity.genesis.digest, key: try .generate())
        var request = parts.wire(id)
        request.glass = try glass.asked(signingWith: receiver.engine.stampKey)
        let asked = Wire.encode(request)
        let (answers, sink) = AsyncStream.makeStream(of: Answer.self)
        let isBegun = Watched(false)
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            for url in own.held.holders {
                group.addTask { await ask(url, asked, once: isBegun, sink) }
            }
            try await Task.sleep(until: start, clock: .continuous)
            guard try !isAnswered() else { return }
            isBegun.change { $0 = true }
            var found = Found(parts: parts)
            try found.take(holdings.answer(request, about: wanted), from: "here")
            var problems: [String] = []
            for await (url, answer) in answers.prefix(own.held.holders.count) {
                do {
                    try found.take(answer.get(), from: url)
                } catch {
                    problems.append("\(url): \(error.nodeMessage)")
                }
                guard let set = try found.opened() else { continue }
                try await willStore()
                return try await receiver.take(set, for: glass, of: custodian)
            }
            throw NodeError(
                .unavailable,
                ([
                    "only \(found.numbers.count) of the \(own.holding.deposit.threshold) key "
                        + "shares needed to decrypt the emergency set are available"
                ] + problems.sorted()).joined(separator: "; "),
                hint: "the set opens as soon as another of these nodes responds")
        }
    }

    /// Gives one answer, and closes the connection after that.
    private func ask(
        _ url: String, _ request: [UInt8], once isBegun: Watched<Bool>,
        _ answers: AsyncStream<Answer>.Continuation
    ) async {
        do {
            let connection = try await connect(url)
            answers.yield((url, await answer(of: connection, request, once: isBegun)))
            await connection.close()
        } catch {
            answers.yield((url, .failure(error)))
        }
    }

    private func answer(
        of holder: HolderConnection, _ request: [UInt8], once isBegun: Watched<Bool>
    ) async -> Result<[UInt8], any Error> {
        // This node's own part is there already.
        guard holder.node.id != holdings.identity.node else {
            return .success(Wire.encode(WireEscrowAnswer()))
        }
        await isBegun.wait { !$0 }
        do {
            try Task.checkCancellation()
            return .success(try await holder.post(EscrowPath.emergency.text, request))
        } catch {
            return .failure(error)
        }
    }

    /// What has come up to now.
    private struct Found {
        var parts: EscrowRecovery
        var numbers: Set<UInt32> = []
        var sealed: [Digest: Data] = [:]

        mutating func take(_ bytes: [UInt8], from holder: String) throws {
            _ = try parts.take(bytes, from: holder)
            let answer = try Wire.decode(
                WireEscrowAnswer.self, from: bytes, what: "answer",
                limitBytes: EscrowLimit.answerBytes)
            numbers.formUnion(answer.deposits.map(\.number))
            for set in answer.sets { sealed[Digest.sha256([UInt8](set))] = set }
        }

        /// The set, once enough parts are here.
        func opened() throws -> WireEmergencySet? {
            guard let found = try parts.found(), let sealed = sealed[found.digest] else {
                return nil
            }
            let bytes = try AES.GCM.open(
                AES.GCM.SealedBox(combined: sealed), using: SymmetricKey(data: found.secret))
            return try Wire.decode(
                WireEmergencySet.self, from: [UInt8](bytes), what: "emergency set",
                limitBytes: EscrowLimit.answerBytes)
        }
    }
}
