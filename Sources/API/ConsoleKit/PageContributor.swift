package import ConsoleAssets
import FeatureKit
package import HTTPKit
package import Identity
package import NodeSupport

/// A place in one of the console's own pages that features may fill.
package enum PageSlot: Sendable {
    /// Below a search for patients.
    case patientSearch(words: String, isEmpty: Bool)
    /// On the page of a patient whom the caller may not see, or who does not exist. What stands
    /// there must be the same in both cases.
    case refusedPatient(id: String)
    /// On the page of the network, above its members.
    case network
}

/// Writes a part of a page.
package typealias PageSection = (inout HTML) -> Void

/// A feature that adds to the console.
package protocol PageContributor: Feature {
    /// Its scripts and styles by file name, served under `/assets`.
    static var assets: [String: Asset.File] { get }

    /// What it shows a caller in a slot; `nil` for nothing.
    static func section(_ slot: PageSlot, for caller: Caller?, _ handlers: Handlers) throws
        -> PageSection?
}

extension PageContributor {
    package static var assets: [String: Asset.File] { [:] }

    package static func section(_ slot: PageSlot, for caller: Caller?, _ handlers: Handlers) throws
        -> PageSection?
    { nil }
}

extension Handlers {
    /// What all features show a caller in a slot.
    package func sections(_ slot: PageSlot, for caller: Caller?) throws -> [PageSection] {
        try node.features.all((any PageContributor.Type).self).compactMap {
            try $0.section(slot, for: caller, self)
        }
    }
}
