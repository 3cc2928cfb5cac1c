package import CairnKit
import FoundationEssentials

/// A patient who matches an emergency, as the clinician is shown them.
struct EmergencyCandidate: Codable, Hashable, Sendable {
    /// The Patient's id on the ledger.
    let record: String
    /// Such as "Ada Example, female, born 1980-05-17".
    let description: String

    /// Enough to tell a family apart.
    static let listedMax = 16
    static let descriptionMax = 200
}

/// What a member says of an event that asks it. The records themselves come as a share.
struct EmergencyReply: Codable, Sendable {
    /// Whether one patient matches, whose records are on their way.
    var isFound = false
    /// Those to choose from, if several match.
    var candidates: [EmergencyCandidate] = []
}

/// Without these calls, a member that does not know the patient would look like one that is down.
extension BreakGlassService: MemberCallHandler {
    private static let callName = "emergency"
    /// The first and the longest pause before a member is called again.
    private static let callPauses = Duration.milliseconds(250)...Duration.seconds(30)
    /// How often a call looks whether its event counts yet.
    private static let recheck = Duration.milliseconds(20)

    // MARK: Where the glass was broken

    /// Calls the member that an event asks, until it has replied or given the records.
    func call(about glass: BrokenGlass) async {
        guard let custodian = glass.custodian else { return }
        var pause = Self.callPauses.lowerBound
        while !Task.isCancelled, glass.untilMs > clock(), !isSurelyGiven(glass.id) {
            do {
                let asked = Data(Wire.encode(try glass.asked(signingWith: engine.stampKey)))
                let reply: EmergencyReply = try await calls.ask(custodian, Self.callName, asked)
                state.withLock { $0.replies[glass.id] = reply }
                return arrivals.step()
            } catch let error as NodeError where error.code == .notFound {
                // Its release takes no such call, and gives records all the same.
                return
            } catch {
                // The clinician is told that the member has not answered.
                try? await Task.sleep(for: pause)
                pause = min(pause * 2, Self.callPauses.upperBound)
            }
        }
    }

    // MARK: Where the records are

    package func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        guard call.name == Self.callName else { return nil }
        let glass = try BrokenGlass(
            Wire.decode(
                WireSignedGlass.self, from: [UInt8](call.question(as: Data.self)),
                what: "emergency", limitBytes: 3 * BrokenGlass.bytesMax))
        let node = try Identifier(glass.journalled.node).flatMap(PeerDirectory(state: ledger).node)
        guard let peer = node, peer.member == call.member, !peer.isRetired,
            try isOwn(
                glass, of: peer, peer.stampKeys.map { try ParsedKey($0) }, asking: identity.member),
            glass.untilMs > clock()
        else {
            throw NodeError(.forbidden, "the break-glass access is not the caller's, or is over")
        }
        while try !counts(glass, of: peer.member) { try await Task.sleep(for: Self.recheck) }
        // Even "nobody" is an answer, so it needs a record of who asked.
        guard try ledger.emergency(glass.id) != nil || keepEvidence(glass, of: peer.member) else {
            throw NodeError(.busy, "too many break-glass accesses are not on the ledger")
        }
        let patients = try ownMatches(of: glass)
        if try give(glass, of: patients, to: peer) { return EmergencyReply(isFound: true) }
        guard patients.count > 1 else { return EmergencyReply() }
        let listed = Array(patients.prefix(EmergencyCandidate.listedMax))
        let caller = Caller(
            person: glass.person, member: peer.member, roles: [], tier: .bearer, key: nil,
            evidence: glass.id)
        try await log.keep(
            AccessRequest(caller, purpose: .etreat, workstation: "patient matching"),
            listed.map { AccessNote(.listing, of: $0.subject, nil) })
        return EmergencyReply(candidates: await candidates(listed))
    }

    /// Describes Patients. Whoever shows them MUST audit that.
    func candidates(_ patients: [IndexRow]) async -> [EmergencyCandidate] {
        var all: [EmergencyCandidate] = []
        for row in patients {
            let patient = await FailureLog.attempt("reading a patient in an emergency") {
                try await records.open(records.index.found(row).row, for: .delivery).parsed()
            }
            let parts = [
                patient?["name"]?.humanName ?? "No name", patient?["gender"]?.string,
                patient?["birthDate"]?.string.map { "born \($0)" },
            ]
            let text = parts.compactMap(\.self).joined(separator: ", ")
            all.append(
                EmergencyCandidate(
                    record: "\(row.record)",
                    description: String(text.prefix(EmergencyCandidate.descriptionMax))))
        }
        return all
    }
}
