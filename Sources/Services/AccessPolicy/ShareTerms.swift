package import Contracts
import FoundationEssentials
import LedgerCore

extension WireShareTerms {
    /// A part that is forbidden to all at another member, whoever else it may be forbidden to.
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

    /// What it says at that member. By what its program does not understand, everything is
    /// forbidden.
    func rule(under share: Digest, to member: Identifier) -> AccessRule {
        var opened = WireOpenBasis()
        opened.kind = AccessRule.Kind.objection.rawValue
        opened.grantee = member.bytes.field
        return AccessRule(share, opened, self)
            ?? AccessRule(.objection, source: share, AccessRule.Provision(.anyone))
    }

    /// Whether another member can be held to what they forbid it: that is to all of its staff, and
    /// of its records that node does not know which are meant.
    package var mayForbidOthers: Bool {
        guard records.isEmpty, contexts.isEmpty else { return false }
        return switch provision.whom {
        // Exceptions for somebody are for this member's people.
        case .everyone: exceptions.allSatisfy { $0.whom != nil }
        case nil: exceptions.isEmpty
        default: false
        }
    }
}

extension WireShareState {
    /// For what staff read by a share.
    package var purposes: Choice<PurposeOfUse> {
        let purpose = PurposeOfUse(rawValue: self.purpose) ?? .treat
        return Choice(purpose == .treat ? [.treat, .etreat] : [purpose])
    }
}

extension WireShareTerms {
    /// Whether they are of a result that goes to whoever ordered it: in the patient's place it has
    /// itself.
    package var isOfOne: Bool { records == [patient] && contexts.isEmpty }
}
