import CivilTime
import Contracts
import Crypto
import FoundationEssentials
package import LedgerCore
import RecordStore
import Synchronization
package import struct LedgerCore.Digest

extension AccessRule {
    /// Builds a rule from a basis on the ledger and its off-ledger terms.
    ///
    /// `nil` if the terms contain something unknown to this release; they then permit nothing.
    package init?(_ id: Digest, _ opened: WireOpenBasis, _ terms: WireShareTerms) {
        guard let kind = Kind(rawValue: opened.kind), let grantee = Identifier(opened.grantee),
            var provision = Provision(
                terms.provision, at: grantee, unless: .staff(of: grantee),
                forbids: kind == .objection),
            let contexts = RecordContext.identifiers(
                of: terms.contexts, forbids: kind == .objection),
            let purposes = Choice<PurposeOfUse>(
                allUnless: opened.purposes, forbids: kind == .objection),
            let operations = Choice<AccessOperation>(allUnless: opened.operations),
            let untouched = Choice<Sensitivity>(codes: terms.untouched)
        else { return nil }
        // Where ledger and terms differ, the narrower one holds.
        provision.purposes.bits &= purposes.bits
        provision.operations.bits &= operations.bits
        self.init(kind, source: id, provision)
        records = terms.records.compactMap { Identifier($0) }
        guard records.count == terms.records.count else { return nil }
        self.contexts = contexts
        for wire in terms.exceptions {
            guard
                let part = Provision(
                    wire, at: grantee, unless: provision.whom, forbids: kind != .objection)
            else { return nil }
            exceptions.append(part)
        }
        self.untouched = untouched
        fromMs = opened.fromMs
        untilMs = terms.endMs(of: opened)
    }
}

extension WireShareTerms {
    /// When a basis with these terms expires, in ms since 1970; 0 for never. The end of a
    /// guardianship is not on the ledger, where it would show the child's date of birth.
    package func endMs(of opened: WireOpenBasis) -> UInt64 {
        [untilMs, opened.untilMs].filter { $0 != 0 }.min() ?? 0
    }

    /// Whether the guardianship under which they were signed has run out.
    package func haveExpired(atMs timeMs: UInt64) -> Bool { untilMs != 0 && untilMs <= timeMs }
}

extension AccessRule.Provision {
    /// - Parameters:
    ///   - member: the member whose staff it refers to.
    ///   - whom: the default if it names nobody.
    ///   - forbids: whether it denies rather than permits.
    fileprivate init?(
        _ wire: WireTermsProvision, at member: Identifier, unless whom: AccessRule.Whom,
        forbids: Bool
    ) {
        guard let named = AccessRule.Whom(wire.whom, at: member, unless: whom),
            let purposes = Choice<PurposeOfUse>(allUnless: wire.purposes, forbids: forbids),
            let operations = Choice<AccessOperation>(allUnless: wire.operations),
            let sensitivity = Choice<Sensitivity>(codes: wire.sensitivity),
            let contexts = RecordContext.identifiers(of: wire.contexts, forbids: forbids)
        else { return nil }
        self.init(named)
        records = wire.records.compactMap { Identifier($0) }
        guard records.count == wire.records.count else { return nil }
        self.contexts = contexts
        self.purposes = purposes
        self.operations = operations
        self.sensitivity = sensitivity
        if wire.dataFromMs != 0 { dataFromMs = wire.dataFromMs }
        if wire.dataUntilMs != 0 { dataUntilMs = wire.dataUntilMs }
        guard dataFromMs <= dataUntilMs else { return nil }
        if forbids { takeDaysAsAnywhere() }
    }

    /// Widens whole UTC days to cover every time zone (UTC+14 to UTC-12), since the patient's is
    /// unknown.
    private mutating func takeDaysAsAnywhere() {
        let hourMs = Duration.hours(1).signedMs
        if dataFromMs % (24 * hourMs) == 0 {
            dataFromMs = max(dataFromMs, .min + 14 * hourMs) - 14 * hourMs
        }
        if (dataUntilMs &+ 1) % (24 * hourMs) == 0 {
            dataUntilMs = min(dataUntilMs, .max - 12 * hourMs) + 12 * hourMs
        }
    }
}

extension AccessRule.Whom {
    fileprivate init?(
        _ wire: WireTermsProvision.OneOf_Whom?, at member: Identifier, unless whom: Self
    ) {
        switch wire {
        case .person(let id):
            guard let person = Identifier(id) else { return nil }
            self = .people([person])
        case .role(let name):
            if let role = Role(rawValue: name) {
                self = .role(role, at: member)
            } else {
                guard let role = Attribute(ownRole: name) else { return nil }
                self = .attribute(role, at: member)
            }
        case .attribute(let text):
            let parts = text.split(separator: "=", omittingEmptySubsequences: false)
            guard parts.count == 2,
                let attribute = Attribute(name: String(parts[0]), value: String(parts[1]))
            else { return nil }
            self = .attribute(attribute, at: member)
        case .team(let id):
            guard let team = Identifier(id) else { return nil }
            self = .team(team, at: member)
        case .everyone: self = .anyone
        case nil: self = whom
        }
    }
}

extension Choice {
    /// An empty list means all.
    fileprivate init?(allUnless codes: [String]) {
        if codes.isEmpty { self = .all } else { self.init(codes: codes) }
    }
}

extension Choice<PurposeOfUse> {
    /// Denying treatment also denies emergency treatment, which HL7 nests under it. Otherwise a
    /// caller could just declare that purpose instead of breaking the glass.
    fileprivate init?(allUnless codes: [String], forbids: Bool) {
        self.init(allUnless: codes)
        if forbids, contains(.treat) { bits |= PurposeOfUse.etreat.bit }
    }
}

extension AccessRule {
    /// The break-glass rule: all of a patient's records, for the person who invoked it.
    package init(emergency id: Digest, by person: Identifier, untilMs: UInt64) {
        var provision = Provision(.people([person]))
        provision.operations = Choice([.read, .write])
        provision.sensitivity = .all
        self.init(.emergency, source: id, provision)
        self.untilMs = untilMs
    }
}
