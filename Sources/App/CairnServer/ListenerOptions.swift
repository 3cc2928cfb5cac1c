import CairnKit
import Gateway

/// Options of `cairn serve` about the listener for people and applications.
package struct ListenerOptions: ParsableArguments {
    @Option(help: "HOST:PORT to listen on; port 0 picks a free one. (default: localhost:8080)")
    var listen: String?

    @Option(
        help: """
            The https URL at which people and applications reach this node, or \
            http://localhost:PORT for a container's published port.
            """)
    var publicURL: String?

    @Option(
        help: ArgumentHelp(
            "Serve HTTPS with this PEM certificate chain, which is reloaded when it changes.",
            valueName: "file"))
    var tlsCertificate: String?

    @Option(help: ArgumentHelp("The unencrypted PEM key of --tls-certificate.", valueName: "file"))
    var tlsKey: String?

    @Option(
        help: ArgumentHelp(
            """
            The IP address or CIDR range of a proxy that may set X-Forwarded-For. Repeatable. \
            (default: none)
            """, valueName: "range"))
    var trustedProxy: [String] = []

    /// The options, checked.
    struct Plan {
        let address: ListenAddress
        let publicURL: String?
        let certificate: ServerCertificate?
        let proxies: TrustedProxies

        var scheme: String { certificate == nil ? "http" : "https" }

        /// Registers the certificate and the trusted proxies for the gateway to use.
        func add(to services: FeatureServices) {
            if let certificate {
                services.add(certificate, as: (any HealthSource).self, (any TLSStatusSource).self)
            }
            services.add(proxies)
        }
    }

    /// - Throws: `CommandFailure` with status 2.
    func plan() throws -> Plan {
        let text = listen ?? "localhost:8080"
        guard let address = ListenAddress(text) else {
            throw CommandFailure.usage(
                "\(text) is not a valid HOST:PORT", hint: "for example --listen localhost:8080")
        }
        let certificate = try certificate()
        guard certificate != nil || address.isLoopback || publicURL != nil else {
            throw CommandFailure.usage(
                "\(text) would serve records to other machines over plain HTTP",
                hint: "add --tls-certificate, --tls-key and --public-url https://HOST[:PORT]; "
                    + "behind a TLS proxy, --public-url is enough")
        }
        guard address.isLoopback || publicURL != nil else {
            throw CommandFailure.usage(
                "HTTPS on \(text) needs the address that clients use",
                hint: "add --public-url https://HOST[:PORT], with a host that the certificate names"
            )
        }
        return Plan(
            address: address, publicURL: try publicURL.map(publicAddress), certificate: certificate,
            proxies: try proxies())
    }

    private func publicAddress(_ text: String) throws -> String {
        guard let url = HTTPURL(base: text), isPlain(url.path),
            url.isSecure
                || tlsCertificate == nil && PublicURL.loopbackPort(url.authority[...]) != nil
        else {
            throw CommandFailure.usage(
                "\(text) must be an https URL, with only letters, digits, - and _ in any path",
                hint: "write --public-url https://records.example.org")
        }
        return url.description
    }

    private func isPlain(_ path: String) -> Bool {
        path.wholeMatch(of: /(\/[A-Za-z0-9_-]+)*/) != nil
    }

    private func certificate() throws -> ServerCertificate? {
        guard tlsCertificate != nil || tlsKey != nil else { return nil }
        guard let tlsCertificate, let tlsKey else {
            throw CommandFailure.usage(
                "HTTPS needs a certificate and its key",
                hint: "give both --tls-certificate FILE and --tls-key FILE")
        }
        do {
            return try ServerCertificate(chain: tlsCertificate, key: tlsKey, clock: WallClock.nowMs)
        } catch let error as NodeError {
            throw CommandFailure.usage(error.message, hint: "check --tls-certificate and --tls-key")
        }
    }

    private func proxies() throws -> TrustedProxies {
        do {
            let list = try AddressList(trustedProxy)
            return TrustedProxies { list.contains($0) }
        } catch {
            throw CommandFailure.usage(
                "--trusted-proxy: \(error)", hint: "list only the addresses of your proxies")
        }
    }
}
