package import Vault

/// A bucket, how its service is reached, and under which keys fragments lie in it.
package struct S3Bucket: Hashable, Sendable {
    /// How a request names the bucket: `https://host/bucket/key` or `https://bucket.host/key`.
    package enum Addressing: String, CaseIterable, Sendable { case path, host }

    let region: String
    private let scheme: String
    /// Without the bucket.
    private let host: String
    private let bucket: String
    private let prefix: String
    private let addressing: Addressing

    /// `endpoint`: such as `https://s3.eu-central-1.amazonaws.com`, without a path. `prefix`: a
    /// folder in the bucket, or nothing. Throws `refused` for what is none of these.
    package init(
        endpoint: String, bucket: String, region: String, prefix: String = "",
        addressing: Addressing = .path
    ) throws(VaultError) {
        let schemes = ["https": ":443", "http": ":80"]
        guard let scheme = schemes.keys.first(where: { endpoint.hasPrefix("\($0)://") }) else {
            throw .refused("\(endpoint) must begin with https:// or http://")
        }
        var host = String(endpoint.dropFirst(scheme.utf8.count + 3))
        if host.hasSuffix("/") { host.removeLast() }
        if let port = schemes[scheme], host.hasSuffix(port) { host.removeLast(port.utf8.count) }
        guard Self.isPlain(host, also: ":[]"), Self.isPlain(bucket), Self.isPlain(region),
            prefix.isEmpty || Self.isPlain(prefix, also: "/"), !prefix.hasPrefix("/"),
            !prefix.hasSuffix("/"), !prefix.contains("//"), !prefix.contains("..")
        else {
            throw .refused(
                "a bucket address may contain only letters, digits, '-', '.' and '_': "
                    + "\(endpoint), \(bucket), \(region), \(prefix)")
        }
        self.scheme = scheme
        self.host = host
        self.bucket = bucket
        self.region = region
        self.prefix = prefix
        self.addressing = addressing
    }

    /// Whether the text needs no percent-encoding, so that it is sent exactly as signed.
    private static func isPlain(_ text: String, also: String = "") -> Bool {
        !text.isEmpty
            && text.utf8.allSatisfy { byte in
                switch byte {
                case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x2e, 0x5f: true
                default: also.utf8.contains(byte)
                }
            }
    }

    /// As it stands in the header `host`.
    var authority: String { addressing == .host ? "\(bucket).\(host)" : host }

    /// The bucket's URL, for display.
    var address: String { "\(scheme)://\(host)/\(bucket)" + (prefix.isEmpty ? "" : "/\(prefix)") }

    /// The path of a key; of the bucket itself without one.
    func path(_ key: String = "") -> String {
        addressing == .host ? "/\(key)" : "/\(bucket)" + (key.isEmpty ? "" : "/\(key)")
    }

    func url(path: String, query: String) -> String {
        "\(scheme)://\(authority)\(path)" + (query.isEmpty ? "" : "?\(query)")
    }

    /// What all keys of fragments begin with.
    var keyStart: String { prefix.isEmpty ? "" : "\(prefix)/" }

    func key(_ name: String) -> String { keyStart + FragmentPath.path(name) }

    /// The name of the fragment under a key; `nil` where it is no fragment's.
    func name(_ key: String) -> String? {
        guard key.hasPrefix(keyStart) else { return nil }
        return FragmentPath.name(String(key.dropFirst(keyStart.count)))
    }
}
