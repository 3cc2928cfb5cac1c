import BridgesContract
package import ConsoleAssets
package import ConsoleKit
import Contracts
import FeatureKit
package import HTTPKit
import HTTPTypes
import Hummingbird
package import Identity
import LedgerCore
import LedgerRuntime
import Localization
import RecordStore

extension AbroadFeature: PageContributor {
    package static let assets = [
        "travel.js": Asset.File(PackageResources.travel_js, "text/javascript; charset=utf-8")
    ]

    package static func navigation(for caller: Caller, _ handlers: Handlers) throws -> [PageLink] {
        guard try !handlers.node.records.state.overlay.bridges().isEmpty else { return [] }
        let treats = caller.holds(.practitioner) || caller.holds(.nurse)
        return (caller.holds(.patient) ? [PageLink(localized("Travel"), "/travel")] : [])
            + (treats ? [PageLink(localized("From abroad"), "/visitors")] : [])
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        guard case .patient(let patient) = slot,
            try !handlers.node.records.state.overlay.bridges().isEmpty
        else { return nil }
        let notes = try await PassHandler(RouteContext(handlers, call)).notes(of: patient.row)
        return { $0.visitNotes(notes) }
    }
}

extension PassHandler {
    func travelPage() async throws -> Response {
        if call.head.method == .post {
            _ = try await withdraw(FormValues(call)["pass"] ?? "")
            return .saved(next: "/travel")
        }
        let list = try await list(asOfficer: false)
        let stamping = try Stamping(handlers.ledgerPerson(call), node)
        var notes: [VisitNote] = []
        if let patient = try records.patients(ofPerson: caller.person).first {
            notes = try await self.notes(of: patient)
        }
        return await page(title: localized("Travel"), kind: "form") { html in
            html.paragraph(
                localized(
                    """
                    A travel pass lets doctors and nurses at one provider abroad read your health \
                    summary and send notes home. Show them its code. Your objections still apply. \
                    It leaves out your other providers' records: make a pass at each of them too.
                    """
                ), style: "lead")
            for pass in list.passes { html.pass(pass) }
            html.visitNotes(notes)
            guard !list.providers.isEmpty else { return }
            html.section(localized("New travel pass"), id: "new") { $0.passForm(list.providers) }
            stamping.write(&html)
            html.script("travel.js")
        }
    }
}

extension HTML {
    fileprivate mutating func visitNotes(_ notes: [VisitNote]) {
        guard !notes.isEmpty else { return }
        section(localized("Notes from abroad"), id: "notes-abroad") { html in
            for note in notes {
                html.element("h3", Local.isolated(note.author))
                html.time(ms: Int64(clamping: note.atMs))
                for line in note.text.split(whereSeparator: \.isNewline) {
                    html.element("p", [("dir", "auto")], String(line))
                }
            }
        }
    }

    fileprivate mutating func pass(_ pass: PassReport) {
        section(pass.provider, id: "pass-\(pass.id)") { html in
            guard let code = pass.code, let untilMs = pass.untilMs else {
                let status =
                    switch pass.copy {
                    case "none": localized("Ended. Your summary was never sent.")
                    case "erased": localized("Ended. The provider has certified erasing its copy.")
                    default: localized("Ended. The provider has yet to certify erasing its copy.")
                    }
                return html.paragraph(status, style: "quiet")
            }
            html.element("p") { $0.element("code", [("dir", "ltr")], code) }
            html.element("p", localized("Valid until \(Local.minute(Int64(clamping: untilMs)))."))
            html.postButton(
                localized("Withdraw"), action: "/travel", values: ["pass": "\(pass.id)"])
        }
    }

    fileprivate mutating func passForm(_ providers: [String]) {
        let classes = Choice<Sensitivity>.all.codes.joined(separator: " ")
        let fields = [
            Field(
                "provider", localized("Provider"), .select(providers.map { ($0, $0) }),
                isRequired: true),
            Field(
                "days", localized("Days"), .integer(1...TravelPass.daysMax), isRequired: true,
                initial: "14"),
            Field(
                "sensitive", localized("Include sensitive records, such as mental health or HIV"),
                .checkbox),
        ]
        Form("", action: "/travel", fields: fields, button: translatable("Sign and save"))
            .write(&self)
        element("p", [("id", "state"), ("role", "status"), ("data-classes", classes)], "")
    }
}
