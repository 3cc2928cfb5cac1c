package import CairnKit

/// A travel pass, as it is listed among a patient's consents. The ledger does not have it, since
/// its grantee belongs to another network.
package struct ForeignConsent: Sendable {
    let id: Identifier
    let grantee: String
    let classes: Choice<Sensitivity>
    let untilMs: UInt64

    package init(id: Identifier, grantee: String, classes: Choice<Sensitivity>, untilMs: UInt64) {
        self.id = id
        self.grantee = grantee
        self.classes = classes
        self.untilMs = untilMs
    }

    func resource(subject: String) throws -> JSONObject {
        var draft = ConsentDraft()
        draft.untilMs = untilMs
        draft.provision.purposes = [PurposeOfUse.treat.rawValue]
        draft.provision.sensitivity = classes.codes
        let consent = try ConsentDocument.resource(draft, subject: subject, stamped: nil).parsed()
        let actor = JSONObject([
            "role": JSONObject.concept(ConsentDocument.codes + "v3-ParticipationType", "IRCP"),
            "reference": JSONObject(["display": grantee]),
        ])
        return consent.setting([
            "id": "\(id)", "status": "active",
            "provision": consent["provision"]?.setting(["actor": [actor]]),
        ])
    }

    /// Writes it as a list item.
    package func write(_ html: inout HTML, withButton: Bool) {
        let day = Local.day(Int64(clamping: untilMs))
        html.element("li") { html in
            html.element(
                "span",
                localized("Travel pass: \(grantee) may see the health summary until \(day)."))
            guard withButton else { return }
            html.postButton(localized("Withdraw"), action: "/travel", values: ["pass": "\(id)"])
        }
    }
}

/// The service that keeps them.
package protocol ForeignConsentSource: Sendable {
    /// Those of a Patient that are in force, and that the reader may know of.
    func consents(of patient: VersionRow, for reader: RecordReader) async throws -> [ForeignConsent]
}

extension AccessControl {
    /// A Patient's travel passes that are in force, and that the reader may know of.
    package func foreignConsents(of patient: VersionRow, for reader: RecordReader) async throws
        -> [ForeignConsent]
    {
        try await services.all((any ForeignConsentSource).self).first?
            .consents(of: patient, for: reader) ?? []
    }
}
