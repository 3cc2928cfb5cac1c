/// Where an etcd cluster is, and the PEM files and account with which it is reached.
package struct EtcdSettings: Sendable, Equatable {
    /// URLs without a path.
    package var endpoints: [String]
    /// Who may issue etcd's certificates; `nil` for the system's authorities.
    package var authority: String?
    /// The client certificate and its private key.
    package var certificate: String?
    package var key: String?
    /// For a cluster with authentication enabled.
    package var account: EtcdAccount?

    package init(
        endpoints: [String] = [], authority: String? = nil, certificate: String? = nil,
        key: String? = nil
    ) {
        self.endpoints = endpoints
        self.authority = authority
        self.certificate = certificate
        self.key = key
    }
}

/// The keys from `start` up to, but not including, `end`.
package struct EtcdRange: Sendable {
    package var start: String
    /// `nil` for the one key `start`.
    package var end: String?

    package init(_ start: String, to end: String? = nil) {
        self.start = start
        self.end = end
    }

    /// All keys below a prefix that ends with a slash.
    package init(folder: String) { self.init(folder, to: folder.dropLast() + "0") }
}

/// A key with its value.
package struct EtcdEntry: Sendable {
    package let key: String
    package let value: [UInt8]
    /// The revision of its last change.
    package let revision: Int64

    package var text: String { String(decoding: value, as: UTF8.self) }

    /// The entry with another value, such as the decrypted one.
    package func with(_ value: [UInt8]) -> EtcdEntry {
        EtcdEntry(key: key, value: value, revision: revision)
    }
}

/// What a range holds, in the order of the keys.
package struct EtcdPage: Sendable {
    package let entries: [EtcdEntry]
    /// Whether the limit cut it short.
    package let hasMore: Bool
    /// The cluster's newest revision.
    package let revision: Int64
}

/// A change that a watch reports.
package struct EtcdEvent: Sendable {
    package let entry: EtcdEntry
    package let isDeletion: Bool
}

/// A condition of a transaction.
package enum EtcdComparison: Sendable {
    /// The key exists and has this value.
    case value(String, [UInt8])
    /// The key was last changed at this revision; 0 if it must not exist.
    case revision(String, Int64)
}

/// A change that a transaction makes.
package enum EtcdOperation: Sendable {
    /// With a lease, the key is deleted when that expires.
    case put(String, [UInt8], lease: Int64? = nil)
    case delete(EtcdRange)
}

/// Why etcd gave no result.
package enum EtcdError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The request had no effect.
    case unreachable(String)
    /// The request may have had its effect.
    case uncertain(String)
    /// The revision is no longer kept.
    case compacted
    /// A certificate or key file cannot be used.
    case settings(String)

    package var description: String {
        switch self {
        case .unreachable(let why), .uncertain(let why), .settings(let why): why
        case .compacted: "etcd has compacted the revision that was asked for"
        }
    }
}
