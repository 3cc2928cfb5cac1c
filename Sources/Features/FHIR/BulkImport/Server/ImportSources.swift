package import CairnKit

/// The URLs below which the operator lets `$import` fetch files. Without such a list, any user
/// could make the node read from other hosts of its network.
package struct ImportSources: Sendable {
    private let bases: [HTTPURL]

    /// Allows these URLs, and all below them.
    package init(_ bases: [HTTPURL]) { self.bases = bases }

    func allows(_ url: HTTPURL) -> Bool {
        // The other server might resolve these to a path above the base.
        let path = url.path.lowercased()
        guard !["..", "%2e", "%2f", "%5c"].contains(where: { path.contains($0) }) else {
            return false
        }
        return bases.contains {
            $0.origin == url.origin && (url.path + "/").hasPrefix($0.path + "/")
        }
    }
}
