import FeatureKit
import HTTPKit
import Identity
import LedgerCore
import LedgerRuntime
import Localization
import NodeSupport

/// An entry of the navigation bar.
package struct PageLink: Sendable {
    let label: String
    let path: String

    package init(_ label: String, _ path: String) {
        self.label = label
        self.path = path
    }
}

extension Handlers {
    /// The few pages that a caller's roles work with.
    func navigation(for caller: Caller?) -> [PageLink] {
        guard let caller, caller.member == node.identity.member, !caller.roles.isEmpty else {
            return []
        }
        var links = [PageLink(localized("Home"), "/home")]
        if caller.roles.contains(where: Permissions.authors.contains) {
            links.append(PageLink(localized("Patients"), "/patients"))
        }
        for feature in node.features.all((any PageContributor.Type).self) {
            do { links += try feature.navigation(for: caller, self) } catch {
                FailureLog.note("reading a feature's navigation entries", error)
            }
        }
        if caller.holds(.administrator) || caller.holds(.auditor) {
            links.append(PageLink(localized("Network"), "/network"))
        }
        var paths: Set<String> = []
        return links.filter { paths.insert($0.path).inserted }
    }
}

extension HTML {
    mutating func navigation(_ links: [PageLink], current: String) {
        guard !links.isEmpty else { return }
        element("nav", [("class", "pages"), ("aria-label", localized("Pages"))]) { html in
            for link in links {
                let mark: [Attribute] = link.path == current ? [("aria-current", "page")] : []
                html.element("a", [("href", link.path)] + mark, localized(key: link.label))
            }
        }
    }
}
