import CairnKit
import Consent
import Sharing

/// Requests about another member's records.
///
/// The requester's home member stores a note with the text and shares it. The custodian files the
/// request under its own Patient, and erases it with the note. The answer is a Task there, which
/// comes back with the patient's other records.
extension CorrectionRequests {
    private enum CallName: String {
        /// A request without its text. The custodian refuses it if it would refuse the full
        /// request.
        case check = "correction-request.check"
        /// The `SharedValue` of a note.
        case shared = "correction-request.shared"
    }

    private static let unconnected = NodeError(
        .forbidden, "your account is not connected with this record's keeper")

    private func ask(_ member: Identifier, _ name: CallName, _ question: some Encodable)
        async throws
    {
        let _: Bool = try await access.services[MemberCalls.self].ask(
            member, name.rawValue, question)
    }

    /// The terms of those given shares through which a person has connected two members.
    private func connections(
        of person: Identifier, among shares: [(id: Digest, share: WireShareState)]
    ) throws -> [WireShareTerms] {
        try shares.filter { !$0.share.isOver(atMs: access.clock()) }
            .compactMap { try access.records.vault.keystore.shareTerms($0.share.terms) }
            .filter { $0.portalToken != nil && Identifier($0.provision.person) == person }
    }

    // MARK: At the home member

    /// - Parameter subject: whom the copy of the disputed record is about.
    func submit(_ request: CorrectionRequest, about subject: Identifier?, to custodian: Identifier)
        async throws
    {
        let had = access.shares.had { Identifier($0.custodian) == custodian }
        let connection = try connections(of: request.person, among: had).first { terms in
            try Identifier(terms.patient).flatMap { try index.subject(of: $0) } == subject
        }
        guard let own = try connection.flatMap(access.portalSubject),
            let home = try index.patient(ofSubject: own)
        else { throw Self.unconnected }
        var note = request.content
        note.text = ""
        try await ask(custodian, .check, note)
        note.text = request.content.text
        note.home = "\(home.record)"
        note.isUnsent = true
        note.tag = CorrectionRequest.tag(of: request.person, for: own)
        try await store.update(note.id) { $0 == nil ? note : nil }
        do { try await send(request.id) } catch { jobs.add(.send(request.id)) }
    }

    /// Shares a note with the custodian and asks the custodian to accept the request.
    func send(_ id: Identifier) async throws {
        guard let entry = try await store.get("\(id)"), entry.value.isUnsent == true,
            entry.value.answer == nil,
            let disputed = try access.state.record(try CorrectionRequest(entry.value).record),
            let custodian = Identifier(disputed.custodian),
            let shared = try await sharing.share(
                value: entry.row, with: custodian, for: .patrqt, on: .required)
        else { return }
        try await ask(custodian, .shared, shared)
        try await store.update("\(id)") { known in
            var note = known
            note?.isUnsent = nil
            return note
        }
    }

    // MARK: At the custodian

    /// Only the account that the patient has connected with this member may ask.
    private func checked(_ content: CorrectionRequest.Content, from member: Identifier) throws
        -> CorrectionRequest
    {
        let request = try CorrectionRequest(content)
        let given = access.shares.given { Identifier($0.grantee) == member }
        guard let found = try index.found(record: request.record), found.data.share == nil,
            let patient = try index.patient(ofSubject: found.data.subject)?.record,
            try connections(of: request.person, among: given)
                .contains(where: { Identifier($0.patient) == patient })
        else { throw Self.unconnected }
        return request
    }
}

extension CorrectionRequests: MemberCallHandler {
    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        switch CallName(rawValue: call.name) {
        case nil: return nil
        case .check: _ = try await isNew(try checked(try call.question(), from: call.member))
        case .shared:
            let shared: SharedValue = try call.question()
            guard let note = try await sharing.receive(shared, from: call.member, in: store) else {
                throw NodeError(.gone, "the request was erased")
            }
            try await accept(try checked(note.value, from: call.member), origin: note.row.record)
        }
        return true
    }
}
