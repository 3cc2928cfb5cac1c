import ConsoleKit
import FeatureKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NodeSupport

extension BreakGlassFeature: EndpointProvider {
    package static let endpoints = opening + reviewing

    /// Who sees the accesses. Auditors do not review them.
    static let overseers = Permissions.tracers.union([.administrator])

    private static let reviewing: [Endpoint] =
        [
            Endpoint(
                .get, "/emergencies", name: "emergencyList", permission: .roles(overseers),
                traits: [.page], documentation: .page("Lists break-glass accesses.")
            ) { try await $0.emergencyList($1) },
            .post(
                "/emergencies/{id}/note", name: "keepReviewNote",
                permission: .roles([.administrator, .privacyOfficer]),
                summary: "Keeps the reviewer's note on a break-glass access."
            ) { try await $0.keepReviewNote($1) },
        ]
        + Endpoint.form(
            "/emergencies/{id}", name: "emergencyReview", permission: .roles(overseers),
            summary: "Shows a break-glass access, and prepares its review for signing."
        ) { try await $0.emergencyReview($1) }

    private static let opening: [Endpoint] = [
        // Nothing opens before the service with their account has said that it is them.
        Endpoint(
            .post, "/console/account", name: "leaveToConfirm",
            permission: .roles(Permissions.treating), documentation: .leaveToConfirm
        ) { try await $0.answerEmergencies($1) },
        Endpoint(
            .get, "/api/v1/emergencies", name: "emergencies",
            permission: .roles(
                Permissions.treating.union([.administrator, .auditor, .privacyOfficer])),
            documentation: .emergencies
        ) { try await $0.answerEmergencies($1) },
        Endpoint(
            .post, "/api/v1/emergencies", name: "breakGlass", permission: Permissions.breakGlass,
            traits: [.ownKeyInSession], documentation: .breakGlass
        ) { try await $0.answerEmergencies($1) },
    ]

    package static let schemas = APISchema.emergencies

    package static func prepare(_ handlers: Handlers) {
        handlers.node.services.add(AwaitedConfirmations())
    }
}

extension Handlers {
    /// Emergencies that wait until somebody has signed in anew.
    var confirming: AwaitedConfirmations { node.services[AwaitedConfirmations.self] }
}
