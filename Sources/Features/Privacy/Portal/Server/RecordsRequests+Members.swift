import CairnKit
import Releases
import Sharing

/// Requests and answers between members. Each shares its own record, and then calls the other.
extension RecordsRequests {
    private var sharing: ShareExchange { access.services[ShareExchange.self] }

    /// A request that is refused keeps back no other.
    func deliver(to member: Identifier) async throws {
        var refusal: NodeError?
        for entry in try await entries(ofDays: Self.lifetimeDays) where !entry.value.isDelivered {
            let request = entry.value.request
            guard otherMember(of: request) == member, !isExpired(entry.value) else { continue }
            do {
                if try await !send(entry, to: member), request.answer == nil {
                    try await answer(
                        request.id, .declined, because: .init(.privacy), isDelivered: true)
                }
            } catch let error as NodeError where error.code != .unavailable {
                refusal = error
                continue
            }
            try await store.update("\(request.id)") { known in
                guard var kept = known, kept.request.answer == request.answer else { return nil }
                kept.isDelivered = true
                return kept
            }
        }
        if let refusal { throw refusal }
    }

    /// - Returns: false if it must not go. A request tells the other member that the patient is
    ///   treated here, so their objection stops it. An answer always goes.
    private func send(_ entry: PatientRecordStore<Kept>.Entry, to member: Identifier) async throws
        -> Bool
    {
        let request = entry.value.request
        let record = entry.row.record
        let ground: Disclosure.Ground = request.answer == nil ? .agreement : .required
        let disclosure = Disclosure(
            [record], to: .person(member), at: member, for: .treat, on: ground, topic: record)
        guard try sharing.disclosures.obstacle(to: entry.found, in: disclosure) == nil else {
            return false
        }
        guard
            let shared = try await sharing.share(
                value: entry.row, with: member, for: .treat, on: ground)
        else { return false }
        let _: Bool = try await access.services[MemberCalls.self].ask(
            member, PortalCall.sharedRequest.rawValue, [shared])
        // A share's hand-over is logged once, and a grant with the share that gives it.
        let isLogged = request.answer != .declined || request.custodian == access.member
        if !isLogged {
            try await access.logHandOver(
                of: record, about: entry.found.data.subject, to: member, for: .treat)
        }
        return true
    }

    /// - Parameter origin: the record that it was shared as.
    private func take(_ sent: RecordsRequest, from member: Identifier, origin: Identifier)
        async throws
    {
        var request = sent
        if request.custodian == access.member, request.grantee == member {
            guard let person = try PeopleDirectory(state: access.state).person(request.requester),
                person.member == member, !person.knownRoles.isDisjoint(with: Permissions.treating)
            else { throw NodeError(.forbidden, "only a member's clinicians can request access") }
            // Return silently, so that the response does not reveal which records are Patients.
            guard let found = try access.records.index.found(record: request.patient),
                found.data.share == nil, try access.state.erasure(of: request.patient) == nil
            else { return }
            request.answer = nil
            request.refusal = nil
            let known = try await add(
                request, patient: request.patient, isVoid: found.row.type != "Patient",
                origin: origin)
            // The patient may decline at their home member. Only the ledger grants.
            if sent.answer == .declined, known.grantee == member {
                try await answer(known.id, .declined, because: .init(.privacy), isDelivered: true)
            }
        } else if let told = sent.answer,
            try await store.get("\(request.id)")?.value.request.custodian == member
        {
            try await answer(request.id, told, because: sent.refusal, isDelivered: true)
        }
    }
}

extension RecordsRequests: MemberCallHandler {
    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        guard PortalCall(rawValue: call.name) == .sharedRequest else { return nil }
        if let shared = try call.question(as: [SharedValue].self).first,
            let copy = try await sharing.receive(shared, from: call.member, in: store)
        {
            try await take(copy.value.request, from: call.member, origin: copy.row.record)
        }
        return true
    }
}
