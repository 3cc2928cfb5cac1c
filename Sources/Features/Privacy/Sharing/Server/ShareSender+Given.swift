import BreakGlass
import CairnKit
import FoundationEssentials

extension ShareSender {
    /// A share with its terms and its key.
    struct Given {
        let id: Digest
        let grantee: Identifier?
        let termsBytes: [UInt8]
        let terms: WireShareTerms
        /// The id of the patient's record.
        let patient: Identifier?
        let ring: Ring
        /// Whether the hand-over has an audit event.
        let isHanded: Bool
        /// The locators of the versions that a person has chosen, although they are unclassified.
        let chosen: Set<Data>
        /// What a feature gives by this share, if one opened it.
        let disclosure: Disclosure?
        /// The most that anybody at the grantee may be allowed to read.
        var rule: AccessRule
        /// The patient's objections to parts of the share.
        var objections: [AccessRule] = []
        /// The other Patients whose records it covers.
        var merged: [FoundRecord] = []

        /// `nil` if this node lacks the share's terms or key.
        ///
        /// - Parameter basis: the consent or other basis behind the share; `nil` for a plain share.
        init?(
            _ id: Digest, _ share: WireShareState, _ basis: WireOpenBasis?, _ keystore: Keystore
        ) throws {
            guard let (kept, _) = try keystore.terms(of: share),
                let handle = Identifier(kept.handle),
                let ring = try keystore.ring(handle)
            else { return nil }
            self.id = id
            grantee = Identifier(share.grantee)
            self.ring = ring
            isHanded = kept.handed
            termsBytes = [UInt8](kept.terms)
            let terms = try Wire.decode(
                WireShareTerms.self, from: termsBytes, what: "terms",
                limitBytes: WireLimit.intentBytes)
            self.terms = terms
            disclosure = basis.flatMap { Disclosure($0, terms) }
            chosen = Set(kept.included)
            patient = Identifier(kept.patient) ?? Identifier(terms.patient)
            guard let basis else {
                var provision = AccessRule.Provision(.anyone)
                provision.purposes = share.purposes
                rule =
                    if share.isByEmergency, let person = Identifier(share.opener) {
                        AccessRule(emergency: id, by: person, untilMs: share.untilMs)
                    } else {
                        AccessRule(.share, source: id, provision)
                    }
                return
            }
            guard let rule = AccessRule(id, basis, terms) else { return nil }
            self.rule = rule
        }

        /// The only records to send; if empty, all of the patient's that the rule covers.
        var records: [Identifier] {
            terms.contexts.isEmpty ? terms.records.compactMap { Identifier($0) } : []
        }
    }
}
