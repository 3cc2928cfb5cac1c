package import HTTPKit
package import NodeSupport

/// A feature that arranges the home page for some callers.
package protocol HomeLayout: Feature {
    /// The whole page, given what all features have put into `ContentSlot.home`.
    static func arrange(_ sections: [PageSection], _ context: RouteContext) async throws
        -> [PageSection]
}
