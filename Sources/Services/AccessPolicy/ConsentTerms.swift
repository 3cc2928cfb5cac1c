import Contracts
import Crypto
import FoundationEssentials
package import LedgerCore
import RecordStore
import Synchronization
package import struct LedgerCore.Digest

extension AccessRule {
    /// What two members' nodes know of a basis, as the decision reads it.
    ///
    /// `nil` where the terms say what this program does not know: nobody may anything by them then.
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
        untilMs = opened.untilMs
    }
}

extension AccessRule.Provision {
    /// - Parameters:
    ///   - member: whose staff is spoken of.
    ///   - whom: is meant where it names nobody.
    ///   - forbids: what it says of what it is about.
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

    /// Whole days begin 14 hours earlier in the east than in UTC, and end 12 hours later in the
    /// west. Nobody says where the patient was.
    private mutating func takeDaysAsAnywhere() {
        let hourMs: Int64 = 3_600_000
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
    /// HL7 has emergencies under treatment. Whom a patient keeps out of that would only have to say
    /// that it is one, and not break the glass.
    fileprivate init?(allUnless codes: [String], forbids: Bool) {
        self.init(allUnless: codes)
        if forbids, contains(.treat) { bits |= PurposeOfUse.etreat.bit }
    }
}

extension AccessRule {
    /// What a broken glass opens: all that is said of a patient, for the one who broke it.
    package init(emergency id: Digest, by person: Identifier, untilMs: UInt64) {
        var provision = Provision(.people([person]))
        provision.operations = Choice([.read, .write])
        provision.sensitivity = .all
        self.init(.emergency, source: id, provision)
        self.untilMs = untilMs
    }
}
