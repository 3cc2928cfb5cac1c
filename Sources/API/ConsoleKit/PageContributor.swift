package import ConsoleAssets
import FeatureKit
package import HTTPKit
package import Identity
import Localization
package import NodeSupport
package import RecordStore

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

/// A place that features fill from the records that the caller may read.
package enum ContentSlot: Sendable {
    /// The caller's home page.
    case home
    /// The administrative buttons in a patient's menu. A `ChartContributor` adds clinical ones.
    case patientActions(patient: StoredVersion)
    /// On a patient's page, below the summary.
    case patient(StoredVersion)
    /// In the panel of a record, on the page of the Patient with this FHIR id.
    case record(StoredVersion, patient: String)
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

    /// What it shows from the caller's records in a slot; `nil` for nothing.
    static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers) async throws
        -> PageSection?

    /// Its entries in the navigation bar of one of this member's people. Asked for every page.
    /// If it throws, the error is logged and the page is shown without them.
    static func navigation(for caller: Caller, _ handlers: Handlers) throws -> [PageLink]
}

extension PageContributor {
    package static var assets: [String: Asset.File] { [:] }

    package static func section(_ slot: PageSlot, for caller: Caller?, _ handlers: Handlers) throws
        -> PageSection?
    { nil }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    { nil }

    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] { [] }
}

extension Handlers {
    /// What all features show a caller in a slot.
    package func sections(_ slot: PageSlot, for caller: Caller?) throws -> [PageSection] {
        try node.features.all((any PageContributor.Type).self).compactMap {
            try $0.section(slot, for: caller, self)
        }
    }

    /// What all features show from the caller's records in a slot. An unreadable record replaces
    /// only that feature's section with an error.
    package func content(_ slot: ContentSlot, _ call: Call) async throws -> [PageSection] {
        var sections: [PageSection] = []
        for feature in node.features.all((any PageContributor.Type).self) {
            do {
                if let section = try await feature.content(slot, call, self) {
                    sections.append(section)
                }
            } catch let error as NodeError where [.damaged, .unavailable].contains(error.code) {
                let words = localized("Part of this page is missing: \(error.message).")
                sections.append { $0.element("p", [("class", "alert"), ("role", "alert")], words) }
            }
        }
        return sections
    }
}

/// A feature that says something about the whole site, at the top of every page.
package protocol SiteNoticeContributor: Feature {
    /// What it tells a caller, or a visitor who is not logged in; `nil` for nothing.
    static func siteNotice(for caller: Caller?, _ handlers: Handlers) -> PageSection?
}

extension Handlers {
    /// What all features say at the top of a page.
    package func siteNotices(for caller: Caller?) -> [PageSection] {
        node.features.all((any SiteNoticeContributor.Type).self).compactMap {
            $0.siteNotice(for: caller, self)
        }
    }
}
