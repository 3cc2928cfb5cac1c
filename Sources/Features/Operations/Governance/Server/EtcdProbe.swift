import CairnKit
import Etcd

/// Checks that this node could order on an etcd cluster: it writes a key at the first endpoint and
/// reads it at each, with the node's own certificates.
struct EtcdProbe {
    /// The operator's certificate files; the endpoints are ignored.
    let settings: EtcdSettings
    /// Where the ledger's keys would be, since etcd may grant access by prefix.
    let prefix: String

    /// etcd deletes the key after this time, which covers nine slow endpoints.
    private static let leaseSeconds = 30

    /// - Throws: `NodeError.unprocessable`, naming the first endpoint that fails.
    func check(_ endpoints: [String]) async throws {
        guard let first = endpoints.first else { return }
        var random = SystemRandomNumberGenerator()
        let key = "\(prefix)probe/\(Identifier(using: &random))"
        try await withClient(first) { client in
            let lease = try await client.grant(seconds: EtcdProbe.leaseSeconds)
            try await client.transact(then: [.put(key, [1], lease: lease)])
        }
        for endpoint in endpoints {
            try await withClient(endpoint) { client in
                guard try await client.range(EtcdRange(key)).entries.isEmpty else { return }
                throw NodeError(
                    .unprocessable, "\(endpoint) and \(first) belong to different etcd clusters",
                    hint: "name the members of one cluster")
            }
        }
    }

    private func withClient(_ endpoint: String, _ body: (EtcdClient) async throws -> Void)
        async throws
    {
        var settings = settings
        settings.endpoints = [endpoint]
        do {
            let client = try EtcdClient(settings)
            do {
                try await body(client)
            } catch {
                await client.shutdown()
                throw error
            }
            await client.shutdown()
        } catch let error as EtcdError {
            throw NodeError(
                .unprocessable, "this node cannot use etcd: \(error)",
                hint: "check the URL, and that the node was started with --etcd-ca, --etcd-cert "
                    + "and --etcd-key; --skip-check votes without this check")
        }
    }
}
