package import ConsoleKit
import FeatureKit
package import HTTPKit
package import HTTPTypes
package import NodeSupport

/// A feature that offers another way to log in.
package protocol LogInPageContributor: Feature {
    /// What it adds to the login page, below the heading; `nil` for nothing.
    static func logInSection(for head: HTTPRequest, _ handlers: Handlers) -> PageSection?
}

extension Handlers {
    /// What all features add to the login page for this request.
    package func logInSections(for head: HTTPRequest) -> [PageSection] {
        node.features.all((any LogInPageContributor.Type).self).compactMap {
            $0.logInSection(for: head, self)
        }
    }
}
