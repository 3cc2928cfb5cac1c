package import LedgerCore

/// An attribute of a person that counts, and the member that vouches for it.
package struct VouchedAttribute: Hashable, Sendable {
    /// `name=value`.
    package let text: String
    package let member: Identifier
}

/// Attribute authorities, from `people` 4 (docs/design/ledger.md).
///
/// A majority can appoint members that vouch for an attribute name, for anyone's people. Otherwise
/// a person's own member vouches. An attribute counts only while the member that vouched for it is
/// still an authority for its name.
enum Vouching {
    /// Attributes of one person for which the same member vouches.
    static let attributesMax = 16
    /// The most attribute names with authorities.
    static let namesMax = 64
    /// The most authorities per name, limited by the size of a policy.
    static let membersMax = SignaturePolicy.Limit.parts

    /// The authorities for each attribute name.
    static func authorities(_ state: StateOverlay) throws -> WireAttributeAuthorities {
        try state.value(.authorities, as: WireAttributeAuthorities.self)
            ?? WireAttributeAuthorities()
    }

    /// A person's attributes, as policies read them.
    static func attributes(
        of person: WirePersonState, _ state: StateOverlay
    ) throws -> [String] {
        // Most people have none, and no entry is read for them.
        guard !person.attributes.isEmpty || !person.vouched.isEmpty else { return [] }
        return person.attributes(under: try authorities(state)).map(\.text)
    }

    /// Granting or revoking an attribute needs an administrator of one of its authorities.
    static func policy(
        for name: String, of member: Identifier, _ state: StateOverlay
    ) throws -> SignaturePolicy {
        .or(
            try authorities(state).members(for: name, at: member).map {
                .role(.administrator, at: $0)
            })
    }

    /// Replaces a name's authorities; with none, each member vouches for its own people.
    static func appoint(_ command: WireNameAuthorities, _ state: inout StateOverlay) throws {
        let members = command.members.compactMap { Identifier($0) }
        guard Name.isValid(command.attribute), members.count == command.members.count,
            members.count <= membersMax,
            zip(members, members.dropFirst()).allSatisfy({ $0 < $1 })
        else { throw Refusal(.malformed) }
        for member in members where try !state.takesPart(member) {
            throw Refusal(.unknownSubject)
        }
        var all = try authorities(state)
        let before = all.names.first { $0.attribute == command.attribute }?.members ?? []
        guard before != command.members else { throw Refusal(.alreadyExists) }
        all.names.removeAll { $0.attribute == command.attribute }
        if !members.isEmpty { all.names.append(command) }
        guard all.names.count <= namesMax else { throw Refusal(.malformed) }
        all.names.sort { $0.attribute < $1.attribute }
        if all.names.isEmpty {
            state.remove(.authorities)
        } else {
            state.set(.authorities, all)
        }
    }

    /// Grants an attribute in the name of the first authority whose administrator signed.
    static func grant(
        _ attribute: Attribute, by signers: [SignaturePolicy.Signer],
        _ person: inout WirePersonState, _ state: StateOverlay
    ) throws {
        let authorities = try authorities(state)
        guard let home = Identifier(person.member) else { throw Refusal(.malformed) }
        let may = authorities.members(for: attribute.name, at: home)
        guard
            let member = may.first(where: {
                SignaturePolicy.role(.administrator, at: $0).isMet(by: signers, at: $0)
            })
        else { throw Refusal(.policyNotMet) }
        guard !person.attributes(under: authorities).contains(where: { $0.text == attribute.text })
        else { throw Refusal(.alreadyExists) }
        // Drop any earlier grant that no longer counts.
        person.removeAttribute(attribute.text)
        guard member != home else { return try grantOwn(attribute, &person) }
        let known = person.vouched.count { Identifier($0.member) == member }
        guard known < attributesMax else { throw Refusal(.malformed) }
        var vouched = WireVouchedAttribute()
        vouched.attribute = attribute.text
        vouched.member = member.bytes.field
        person.vouched.append(vouched)
        person.vouched.sort { $0.attribute < $1.attribute }
    }

    /// Ends an attribute, whoever vouched for it.
    static func revoke(_ attribute: Attribute, _ person: inout WirePersonState) throws {
        let before = person
        person.removeAttribute(attribute.text)
        guard person != before else { throw Refusal(.unknownSubject) }
    }

    /// Grants an attribute in the name of the person's own member, the only way before version 4.
    static func grantOwn(_ attribute: Attribute, _ person: inout WirePersonState) throws {
        guard !person.attributes.contains(attribute.text) else { throw Refusal(.alreadyExists) }
        guard person.attributes.count < attributesMax else { throw Refusal(.malformed) }
        person.attributes = (person.attributes + [attribute.text]).sorted()
    }

    /// Revokes only an attribute that the person's own member granted.
    static func revokeOwn(_ attribute: Attribute, _ person: inout WirePersonState) throws {
        guard person.attributes.contains(attribute.text) else { throw Refusal(.unknownSubject) }
        person.attributes.removeAll { $0 == attribute.text }
    }
}

extension WireAttributeAuthorities {
    /// The members that may vouch for `name` for the people of `member`.
    package func members(for name: String, at member: Identifier) -> [Identifier] {
        names.first { $0.attribute == name }?.members.compactMap { Identifier($0) } ?? [member]
    }
}

extension WirePersonState {
    /// The attributes that count, sorted, each once.
    package func attributes(under authorities: WireAttributeAuthorities) -> [VouchedAttribute] {
        guard let home = Identifier(member) else { return [] }
        let said =
            attributes.map { VouchedAttribute(text: $0, member: home) }
            + vouched.compactMap { one in
                Identifier(one.member).map { VouchedAttribute(text: one.attribute, member: $0) }
            }
        var found = [VouchedAttribute]()
        for one in said where !found.contains(where: { $0.text == one.text }) {
            let name = String(one.text.prefix { $0 != "=" })
            if authorities.members(for: name, at: home).contains(one.member) { found.append(one) }
        }
        return found.sorted { $0.text < $1.text }
    }

    mutating func removeAttribute(_ text: String) {
        attributes.removeAll { $0 == text }
        vouched.removeAll { $0.attribute == text }
    }
}
