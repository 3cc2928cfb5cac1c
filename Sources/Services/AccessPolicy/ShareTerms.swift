package import Contracts
import FoundationEssentials
import LedgerCore

extension WireShareTerms {
    /// Terms that deny part of a patient's data to everybody at another member.
    package init(
        forbidding provision: AccessRule.Provision, but untouched: Choice<Sensitivity>
    ) {
        func codes<Word: AccessWord>(_ words: Choice<Word>) -> [String] {
            words == .all ? [] : words.codes
        }
        self.init()
        self.provision.everyone = true
        self.provision.purposes = codes(provision.purposes)
        self.provision.operations = codes(provision.operations)
        self.provision.sensitivity = provision.sensitivity.codes
        if provision.dataFromMs != .min { self.provision.dataFromMs = provision.dataFromMs }
        if provision.dataUntilMs != .max { self.provision.dataUntilMs = provision.dataUntilMs }
        self.untouched = untouched.codes
    }

    /// The objection as a rule at that member. Terms that it cannot understand deny everything.
    func rule(under share: Digest, to member: Identifier) -> AccessRule {
        var opened = WireOpenBasis()
        opened.kind = AccessRule.Kind.objection.rawValue
        opened.grantee = member.bytes.field
        return AccessRule(share, opened, self)
            ?? AccessRule(.objection, source: share, AccessRule.Provision(.anyone))
    }

    /// Whether another member can enforce this objection: it must apply to all of that member's
    /// staff, and name no records or contexts.
    package var mayForbidOthers: Bool {
        guard records.isEmpty, contexts.isEmpty else { return false }
        return switch provision.whom {
        // Exceptions that name somebody apply to this member's people.
        case .everyone: exceptions.allSatisfy { $0.whom != nil }
        case nil: exceptions.isEmpty
        default: false
        }
    }
}

extension WireShareState {
    /// The purposes for which staff may read under a share.
    package var purposes: Choice<PurposeOfUse> {
        let purpose = PurposeOfUse(rawValue: self.purpose) ?? .treat
        return Choice(purpose == .treat ? [.treat, .etreat] : [purpose])
    }
}

extension WireShareTerms {
    /// Whether these terms send a single result to its requester; `patient` then holds that record.
    package var isOfOne: Bool { records == [patient] && contexts.isEmpty }
}
