package import HTTPTypes
package import Hummingbird

/// A standard's API under a root of its own. Its conventions also hold for paths that do not exist.
package struct StandardAPI: Sendable {
    /// Makes a failure's response from the one that it gets elsewhere.
    package typealias Problem = @Sendable (any Error, Response, HTTPRequest.Method) -> Response

    /// The first segment of its paths, with the leading slash.
    private let root: String
    /// Whether registered applications may call it from their origins.
    let allowsApplicationOrigins: Bool
    /// `nil` if failures look as they do elsewhere.
    package let problem: Problem?

    /// An API with the paths at and below `root`.
    package init(root: String, allowsApplicationOrigins: Bool = false, problem: Problem? = nil) {
        self.root = root
        self.allowsApplicationOrigins = allowsApplicationOrigins
        self.problem = problem
    }

    func contains(_ path: String) -> Bool {
        path.utf8.starts(with: root.utf8)
            && [nil, UInt8(ascii: "/")].contains(path.utf8.dropFirst(root.utf8.count).first)
    }
}
