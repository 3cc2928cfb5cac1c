import CairnKit
import FoundationEssentials

/// The first of two calls: asks a member for its masked match keys. See ``PrivateMatch``.
struct OfferQuestion: Codable, Sendable {
    static let name = "patient-match-offer"

    struct Answer: Codable, Sendable {
        /// From which the member derives the offer's secret again.
        let session: Identifier
        let points: [Data]
    }

    /// The ledger id of the person who asks.
    let person: String
    let bucket: Int
}

/// The second call: no address, no contact and no local identifier, and the rest encrypted.
struct MatchQuestion: Codable, Sendable {
    static let name = "patient-match-sealed"

    let person: String
    /// Whether a clinician has chosen this member, and requests access to its records.
    let isRequest: Bool
    let session: Identifier
    let envelope: PrivateMatch.Envelope
}

/// The answer. It is the same for a patient who is unknown and for one who is not revealed.
struct MatchAnswer: Codable, Sendable {
    struct Match: Codable, Sendable {
        let record: String
        let grade: MatchGrade
        let score: Double
    }

    var match: Match?
}

/// Where else a patient is registered, as far as one reader may know.
struct Whereabouts: Sendable {
    struct Holder: Sendable {
        let patient: LinkedPatient
        let match: MatchAnswer.Match
    }

    var holders: [Holder] = []
    /// The members that the reader is told were asked.
    var asked: [Identifier] = []
    /// The members that did not answer.
    var unreached: [Identifier] = []
}

/// Asks the other members whether they have a patient, for somebody with a basis for access.
final class PatientLocator: Sendable {
    /// Why members are asked.
    enum Occasion: Hashable {
        /// A page or a search names missing members. Cached answers suffice.
        case reading
        /// The reader has called `$match`.
        case lookUp
        /// The reader sends an access request to this member.
        case request(to: Identifier)
    }

    private struct Key: Hashable {
        let patient: VersionRow
        let member: Identifier
        let person: Identifier
        /// Such an answer may reveal more, so no page uses it.
        let isRequest: Bool
    }

    private let access: AccessControl
    private let calls: MemberCalls
    /// Cached answers. A `nil` answer means that the member could not be reached.
    private let answers = Mutex<[Key: (answer: MatchAnswer?, until: ContinuousClock.Instant)]>([:])

    /// How long a new objection can go unnoticed. Each question is audited.
    private static let answerLifetime = Duration.seconds(60)
    /// How long a failure is cached, so that the next pages do not wait for an unreachable member.
    /// So is an answer without a match: that member may register the patient at any moment.
    private static let silenceLifetime = Duration.seconds(5)
    /// A page must not wait long for a member that hangs. An explicit request waits longer.
    private static let pageWait = Duration.milliseconds(500)
    private static let explicitWait = Duration.seconds(5)
    /// Some 2 MB.
    private static let answersMax = 10_000

    init(_ access: AccessControl, _ calls: MemberCalls) {
        self.access = access
        self.calls = calls
    }

    /// Why a reader may not ask about a local Patient; `nil` if they may. It takes what sharing the
    /// patient's records would take.
    func refusal(of patient: IndexedPatient, for reader: RecordReader) throws -> NodeError? {
        var house = try access.environment(for: reader.request)
        guard house.model != .optIn else {
            return NodeError(
                .forbidden, "in this network, members reveal a patient only with their consent",
                hint: "ask the patient to consent; their records then arrive by themselves")
        }
        if house.model == .relationship { house.needsRelationship = true }
        let decision = try access.decide(
            patient.found.data, .read, for: reader.request, reader.caller, at: house)
        let treats =
            reader.caller.roles.contains(where: Permissions.treating.contains)
            && [.treat, .etreat].contains(reader.request.purpose)
        let isPatient = decision.step == .own && reader.caller.roles.contains(.patient)
        guard !decision.isPermitted || !treats && !isPatient else { return nil }
        return NodeError(
            .forbidden, "only the patient and staff who treat them may ask other members",
            hint: "record the visit, appointment or order first")
    }

    /// Asks the members at which the reader can read no Patient of this person. Without a basis for
    /// access it asks nobody.
    func locate(
        _ record: Identifier, for reader: RecordReader, on occasion: Occasion
    ) async throws -> Whereabouts {
        let isExplicit = occasion != .reading
        let isRequest = isExplicit && occasion != .lookUp
        var members = try isExplicit ? otherMembers() : careMembers()
        if case .request(let chosen) = occasion { members.removeAll { $0 != chosen } }
        guard !members.isEmpty else { return Whereabouts() }
        let around = try reader.access.links.neighbourhood(of: [record])
        let person = around.graph.person(of: record)
        let readable = try person.sorted().compactMap { around.patients[$0] }.filter {
            try reader.mayRead($0.found)
        }
        members.removeAll(where: readable.map(\.member).contains)
        guard let local = readable.first(where: { !$0.isCopy && !$0.isReplaced }),
            try refusal(of: local, for: reader) == nil
        else { return Whereabouts() }
        // The question reveals the patient to a member that knows her.
        let disclosure = try Disclosure(of: person.compactMap { around.patients[$0] }, access)
        var found = Whereabouts()
        guard isRequest || !disclosure.isMemberSensitive else { return found }
        found.asked = try members.filter {
            try !disclosure.isEvidentlyForbidden(to: $0, for: reader)
        }
        let keys = try members.filter { try disclosure.isPermitted(to: $0) }.map {
            Key(
                patient: local.found.row, member: $0, person: reader.caller.person,
                isRequest: isRequest)
        }
        let now = ContinuousClock.now
        let stale = answers.withLock { answers in
            keys.filter { isExplicit || answers[$0]?.until ?? now <= now }
        }
        try await ask(
            stale, about: local, for: reader,
            within: isExplicit ? Self.explicitWait : Self.pageWait)
        for key in keys {
            guard let answer = answers.withLock({ $0[key]?.answer }) else {
                found.unreached.append(key.member)
                continue
            }
            guard let match = answer.match, let theirs = Identifier(hex: match.record),
                let entry = try access.state.record(theirs), entry.erasure.isEmpty,
                Identifier(entry.custodian) == key.member, (0...1).contains(match.score),
                !around.graph.separates(person, from: [theirs])
            else { continue }
            found.holders.append(
                Whereabouts.Holder(
                    patient: LinkedPatient(member: key.member, record: theirs), match: match))
        }
        return found
    }

    /// The other members that may hold patients' records.
    func careMembers() throws -> [Identifier] {
        let members = try otherMembers()
        guard !members.isEmpty else { return [] }
        let without = try membersWithoutCare()
        return try members.filter { member in
            guard let kind = try access.state.overlay.kind(of: member), kind != .unspecified else {
                return !without.contains(member)
            }
            return kind.hasPatients
        }
    }

    /// Members such as manufacturers, insurers and research institutes that neither were voted in
    /// as care providers nor have clinical staff.
    private func membersWithoutCare() throws -> Set<Identifier> {
        let providers = try CareProviders.all(access.state.overlay)
        let trades: [Role] =
            [.supplyChainOfficer, .insurerOfficer] + (providers == nil ? [] : [.researcher])
        var offices = Set<Identifier>()
        var caring = Set(providers ?? [])
        for person in try PeopleDirectory(state: access.state).staff(and: []) {
            // Every member's first administrator is also a practitioner.
            let roles = person.knownRoles.subtracting(
                person.knownRoles.contains(.administrator) ? [.practitioner] : [])
            if !roles.isDisjoint(with: trades) { offices.insert(person.member) }
            if !roles.isDisjoint(with: Permissions.authors) { caring.insert(person.member) }
        }
        return offices.subtracting(caring)
    }

    private func otherMembers() throws -> [Identifier] {
        try PeerDirectory(state: access.state).members()
            .filter { $0.until == nil && $0.id != access.member }.map(\.id)
    }

    private func ask(
        _ keys: [Key], about local: IndexedPatient,
        for reader: RecordReader, within limit: Duration
    ) async throws {
        guard !keys.isEmpty else { return }
        let demographics = local.registration.demographics.forOtherMembers
        let (decision, subject) = try reader.judge(local.found, .read)
        var note = AccessNote(.listing, of: subject, decision)
        note.records = [local.record]
        answers.withLock { if $0.count > Self.answersMax { $0.removeAll() } }
        await withDiscardingTaskGroup { group in
            for key in keys {
                group.addTask { [self, note, request = reader.request] in
                    let answer: MatchAnswer? = await FailureLog.attempt("sending a patient match") {
                        try await send(demographics, as: key, note, request, within: limit)
                    }
                    let lifetime = answer?.match == nil ? Self.silenceLifetime : Self.answerLifetime
                    answers.withLock { $0[key] = (answer, .now + lifetime) }
                }
            }
        }
    }

    /// Sends the request only after its audit event is durable. Returns `nil` if no answer comes.
    private func send(
        _ demographics: Demographics, as key: Key, _ note: AccessNote,
        _ request: AccessRequest, within limit: Duration
    ) async throws -> MatchAnswer? {
        let member = key.member
        guard calls.isReachable(member) else { return nil }
        var request = request
        request.workstation = "patient matching, sent to \(try access.memberName(member))"
        try await access.log.keep(request, [note])
        // With a patient's own id, the other member could tell what she has signed on the ledger.
        let isStaff = request.caller.roles.contains(where: Permissions.treating.contains)
        let person = isStaff ? "\(key.person)" : ""
        return try? await withTimeout(limit) { [calls] () -> MatchAnswer in
            let offer: OfferQuestion.Answer = try await calls.ask(
                member, OfferQuestion.name,
                OfferQuestion(person: person, bucket: demographics.matchBucket))
            let question = MatchQuestion(
                person: person, isRequest: key.isRequest, session: offer.session,
                envelope: try PrivateMatch.seal(demographics, to: offer.points))
            return try await calls.ask(member, MatchQuestion.name, question)
        }
    }
}

extension PatientLocator: ErasureParticipant {
    func erase(_ records: [Identifier], for erasure: Digest) { answers.withLock { $0.removeAll() } }
}
