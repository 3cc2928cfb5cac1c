import FeatureKit
package import HTTPKit
package import HTTPTypes
package import Hummingbird
package import Localization
import NodeSupport

/// A service that knows where a member is, and how it presents itself on paper.
package protocol SiteProfile: Sendable {
    /// The zone in which the page for a request shows times; `nil` if it is not known.
    func zone(for request: HTTPRequest) -> Local.Zone?
    /// The lines below the member's name on what it prints.
    func letterhead() throws -> [String]
}

extension Handlers {
    private var profile: (any SiteProfile)? { node.services.all((any SiteProfile).self).first }

    /// The lines below this member's name on what it prints.
    package func letterhead() throws -> [String] { try profile?.letterhead() ?? [] }

    /// Answers a request for a page, in its reader's language and the site's time zone.
    package func answerLocalized(_ call: Call) async throws -> Response {
        try await PageLanguage(call.head, traits: call.endpoint.traits, caller: call.caller)
            .respond {
                try await Local.$zone.withValue(profile?.zone(for: call.head)) {
                    try await FormRequest.$current.withValue(FormRequest(call, records)) {
                        try await answer(call)
                    }
                }
            }
    }
}
