package import CairnKit
import Portal

/// The home of patients and guardians: what needs attention, medicines, results, a printable
/// summary, and messages to the care team with the staff's pages for answering them.
package enum PatientHomeFeature: NodeFeature, NoticeKindProvider {
    package static let extensionPoints: [Any.Type] = [
        (any EndpointProvider.Type).self, (any HomeLayout.Type).self, (any NodeFeature.Type).self,
        (any NoticeKindProvider.Type).self, (any PageContributor.Type).self,
    ]

    package static let noticeKinds: [Notice.Kind] = [
        .patientMessage, .messageAnswered, .messageReceived,
    ]

    package static func open(_ context: NodeContext) {
        context.services.add(
            Conversations(context), as: (any DownloadSource).self, (any LabelledValueSource).self,
            (any RecordNoticeSource).self)
    }
}

extension PatientHomeFeature: EndpointProvider {
    private static let patients = Permissions.Rule.roles([.patient, .guardian])

    package static let endpoints: [Endpoint] = (pages + Array(forms.joined())).translated

    private static let pages: [Endpoint] = [
        .page(
            "/patients/{id}/medicines", name: "ownMedicines", permission: patients,
            summary: "One's current medicines."
        ) { try await HomeHandler($0).medicinesPage() },
        .page(
            "/patients/{id}/test-results", name: "ownResults", permission: patients,
            summary: "The latest result of each of one's tests."
        ) { try await HomeHandler($0).resultsPage() },
        .page(
            "/patients/{id}/test-results/Observation/{result}", name: "ownResult",
            permission: patients, summary: "A result with its trend."
        ) { try await HomeHandler($0).resultPage() },
        .page(
            "/patients/{id}/summary", name: "ownSummary", permission: patients,
            summary: "One's patient summary, to print."
        ) { try await HomeHandler($0).summaryPage() },
        .page(
            "/patient-messages", name: "patientMessages",
            permission: .roles(Conversations.clinicians),
            summary: "Patients' messages and refill requests that wait for an answer."
        ) { try await HomeHandler($0).queuePage() },
    ]

    private static let forms: [[Endpoint]] = [
        Endpoint.form(
            "/patients/{id}/new-message", name: "messagePatient",
            permission: .roles(Conversations.clinicians),
            summary: "Starts a conversation with a patient."
        ) { try await HomeHandler($0).staffMessagePage() },
        Endpoint.form(
            "/patients/{id}/messages", name: "ownMessages", permission: patients,
            summary: "One's conversations with the care team, and a new message."
        ) { try await HomeHandler($0).messagesPage() },
        Endpoint.form(
            "/patients/{id}/medicines/{prescription}/refill", name: "requestRefill",
            permission: patients, summary: "Requests a refill."
        ) { try await HomeHandler($0).refillPage() },
        Endpoint.form(
            "/patient-messages/{id}", name: "patientConversation",
            permission: .roles(Conversations.clinicians.union([.patient, .guardian])),
            summary: "A conversation, and the next message in it."
        ) { try await HomeHandler($0).conversationPage() },
    ]
}

extension PatientHomeFeature: PageContributor, HomeLayout {
    package static let assets = [
        "home.css": Asset.File(PackageResources.home_css, "text/css; charset=utf-8"),
        "print.js": Asset.File(PackageResources.print_js, Asset.script),
    ]

    package static func navigation(for caller: Caller, _ handlers: Handlers) throws -> [PageLink] {
        guard let path = try Accounts(node: handlers.node).main(of: caller)?.path else { return [] }
        return [
            PageLink(localized("Medicines"), path + "/medicines"),
            PageLink(localized("Results"), path + "/test-results"),
            PageLink(localized("Messages"), path + "/messages"),
        ]
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        guard let caller = call.caller, caller.member == handlers.node.identity.member else {
            return nil
        }
        let handler = HomeHandler(context: RouteContext(handlers, call))
        let isClinician = !Conversations.clinicians.isDisjoint(with: caller.roles)
        switch slot {
        case .home:
            if isClinician, let queue = try await handler.queueAtHome() { return queue }
            return caller.holds(.administrator) ? try await handler.overdueAtHome() : nil
        case .patientActions(let patient) where isClinician:
            guard try handler.account(of: patient) != nil else { return nil }
            return {
                $0.linkButton(
                    localized("Message the patient"), "/patients/\(patient.row.fhirID)/new-message")
            }
        case .patient(let patient) where isClinician:
            return try await handler.conversations(inChartOf: patient)
        default: return nil
        }
    }

    package static func arrange(_ sections: [PageSection], _ context: RouteContext) async throws
        -> [PageSection]
    {
        try await HomeHandler(context).home(around: sections)
    }
}
