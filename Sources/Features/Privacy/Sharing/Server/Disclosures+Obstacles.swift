package import CairnKit
import Consent
import FoundationEssentials

/// What a patient's labels, objections and consents say about a disclosure.
extension Disclosures {
    /// What keeps one of this member's records from a disclosure's audience; `nil` if it may go.
    package func obstacle(to found: FoundRecord, in disclosure: Disclosure) throws
        -> Disclosure.Obstacle?
    {
        guard disclosure.ground != .required else { return nil }
        if let obstacle = try obstacle(to: found.data, in: disclosure) { return obstacle }
        return try screens(found, in: disclosure) && access.isWithheld(found.data)
            && !permitsUnclassified(found.data, in: disclosure) ? .unclassified : nil
    }

    /// Whether only what is known to be ordinary may go by itself: so it is with the records that a
    /// claim cites. The claim and the answers about it are written for the insurer.
    func screens(_ found: FoundRecord, in disclosure: Disclosure) throws -> Bool {
        guard disclosure.purpose == .hpaymt, disclosure.ground != .required,
            found.row.record != disclosure.topic, found.row.type != "Claim"
        else { return false }
        // An answer's id is its claim's with a number.
        let claim = String(found.row.fhirID.prefix(2 * Identifier.size))
        return try found.row.type != "Communication" || Identifier(hex: claim) == nil
            || records.index.current(type: "Claim", fhirID: claim) == nil
    }

    /// Whether a record that may be of any class may go: a consent names it or covers all classes,
    /// or it covers the record's label and the patient has kept no class back.
    func permitsUnclassified(_ data: AccessedData, in disclosure: Disclosure) throws -> Bool {
        var any = data
        any.sensitivity = .all
        guard let obstacle = try obstacle(to: any, in: disclosure) else { return true }
        let consents = try consents(about: data.subject, to: disclosure)
        if consents.contains(where: {
            $0.records.contains(data.record) && $0.isInForce(atMs: access.clock())
        }) {
            return try self.obstacle(to: data, in: disclosure, on: .consent) == nil
        }
        return obstacle != .objection && !data.sensitivity.isEmpty
            && consents.allSatisfy { $0.exceptions.isEmpty && $0.untouched.isEmpty }
    }

    private func consents(about subject: Identifier?, to disclosure: Disclosure) throws
        -> [AccessRule]
    {
        guard let subject else { return [] }
        return try patients(subject).flatMap { access.consents.given(about: $0) }
            .compactMap { try consent($0, to: disclosure) }
    }

    /// - Parameter ground: in place of the disclosure's.
    private func obstacle(
        to data: AccessedData, in disclosure: Disclosure, on ground: Disclosure.Ground? = nil
    ) throws -> Disclosure.Obstacle? {
        let ground = ground ?? disclosure.ground
        let member = disclosure.member
        var rules = try objections(of: data.subject, to: member, for: disclosure.purpose)
        rules += try access.jointObjections(
            about: data, to: member, for: Choice([disclosure.purpose]))
        if ground == .consent || !data.sensitivity.isEmpty {
            rules += try consents(about: data.subject, to: disclosure)
        }
        // A patient's rules about a member's staff apply to this audience too.
        let staff = AccessCaller(
            person: member, member: member, roles: [.practitioner], attributes: [])
        switch try step(data, by: staff, for: disclosure.purpose, under: rules) {
        case .objection: return .objection
        case .consent: return nil
        case nil where ground == .agreement: return nil
        default: return .needsConsent
        }
    }

    /// Whether the patient objects that a person, or all staff of their member, get a record.
    package func objects(
        to person: AccessCaller, getting found: FoundRecord, for purpose: PurposeOfUse
    ) throws -> Bool {
        guard let subject = found.data.subject else { return false }
        let rules =
            try objections(of: subject, to: person.member, for: purpose)
            + access.rules.rules(of: subject, for: person)
        return try step(found.data, by: person, for: purpose, under: rules) == .objection
    }

    /// A check for data that leaves without a share, and that an objection would stop.
    ///
    /// - Throws: `NodeError.unavailable` while an objection that was lost in a restore is in force.
    package func requireAllObjections() throws {
        try access.requireAllObjections(for: "automatic", atMs: access.clock())
    }

    private func step(
        _ data: AccessedData, by caller: AccessCaller, for purpose: PurposeOfUse,
        under rules: [AccessRule]
    ) throws -> AccessStep? {
        var question = AccessQuestion(
            caller, purpose, .read, record: data.record, custodian: access.member,
            timeMs: access.clock())
        question.sensitivity = data.sensitivity
        question.dataMs = data.dataMs
        if rules.contains(where: \.namesContexts) {
            question.contexts = try records.contexts.ids(of: data)
        }
        var house = PolicyEnvironment(member: caller.member)
        house.restricted = .all
        let steps: [AccessStep] = [.objection, .consent, .restriction]
        return Access.decide(question, at: house, under: rules, steps: steps).step
    }

    /// The objections of all of a person's Patients here.
    private func objections(
        of subject: Identifier?, to member: Identifier, for purpose: PurposeOfUse
    )
        throws -> [AccessRule]
    {
        guard let subject else { return [] }
        let sources = linkSources.withLock { sources in
            if sources.isEmpty { sources = access.services.all((any PatientLinkSource).self) }
            return sources
        }
        let linked = try sources.filter(\.mayHaveLinks)
            .flatMap { try patients(subject).flatMap($0.linked(to:)) }
            .filter { $0.member == access.member }
            .compactMap { try records.index.subject(of: $0.record) }
        return try Set([subject] + linked).flatMap {
            try access.rules.objections(of: $0, to: member, for: Choice([purpose]))
        }
    }

    /// A consent for the audience or for all staff there, as a rule for all staff there.
    private func consent(_ id: Digest, to disclosure: Disclosure) throws -> AccessRule? {
        guard let basis = try access.state.basis(id), basis.endedBy.isEmpty,
            basis.opened.kind == AccessRule.Kind.consent.rawValue,
            Identifier(basis.opened.grantee) == disclosure.member,
            let terms = try records.vault.keystore.shareTerms(basis.opened.terms),
            terms.provision.whom == nil || terms.provision.whom == disclosure.audience.whom,
            var rule = AccessRule(id, basis.opened, terms)
        else { return nil }
        rule.provision.whom = .anyone
        for place in rule.exceptions.indices { rule.exceptions[place].whom = .anyone }
        return rule
    }
}

extension AccessControl {
    /// An objection that was lost with a backup may be any patient's.
    ///
    /// - Throws: `NodeError.unavailable` while one is in force.
    func requireAllObjections(for kind: String, atMs now: UInt64) throws {
        for id in shares.lost {
            guard let basis = try state.basis(id), !basis.isOver(atMs: now),
                basis.opened.kind == AccessRule.Kind.objection.rawValue
            else { continue }
            throw NodeError(
                .unavailable,
                "\(kind) sharing is suspended because an objection was lost in a "
                    + "restore; have the patient repeat it, then end the lost one: \(id)"
            )
        }
    }
}
