import AsyncHTTPClient
package import Identity
package import NIOCore
import NIOHTTP1
import NIOPosix

#if canImport(Glibc)
    import Glibc
#endif

/// Posts notices to servers that people named, and reads what applications publish, and so reaches
/// nothing inside the operator's network.
///
/// A name is looked up once for each request, all its addresses have to be public, and the
/// connection goes to one of these: a name that changes its address meanwhile changes nothing.
/// Redirections are not followed.
package struct NoticeClient: Sendable {
    /// HOST:PORT that may lie inside, and be reached without TLS.
    let inside: Set<String>
    let lookUp: @Sendable (String, Int) async throws -> [SocketAddress]

    private static let connectTimeout = TimeAmount.seconds(5)
    /// Until an answer has to begin, where nothing else is said.
    package static let secondsUsual: UInt32 = 10
    private static let answerBytesMax = 64 * 1024
    /// For names alone: whoever names a receiver may run its name server, which lets others wait
    /// for as long as the system asks it. More than there are receivers waited for at once.
    private static let threads: NIOThreadPool = {
        let pool = NIOThreadPool(numberOfThreads: 96)
        pool.start()
        return pool
    }()

    /// - Parameters:
    ///   - inside: HOST:PORT that the operator allows besides.
    ///   - lookUp: gives the addresses of a host.
    package init(
        inside: Set<String> = [],
        lookUp: @escaping @Sendable (String, Int) async throws -> [SocketAddress] = NoticeClient
            .addresses
    ) {
        self.inside = inside
        self.lookUp = lookUp
    }

    /// Why nobody is told at an address.
    package enum Refusal: String, Error {
        case malformed = "the address is not a valid https URL"
        case insecure = "notifications require https"
        /// Also where there is no such host: what names there are inside is not told.
        case inside = "the host has no public address, and the operator does not allow it"
    }

    /// Sends one and gives the answer's status.
    ///
    /// - Parameters:
    ///   - authorization: goes along as that field; empty: nothing does.
    ///   - seconds: until the answer has to begin.
    ///   - sign: gives the fields that sign the request.
    /// - Throws: ``Refusal``, and errors of the connection.
    package func post(
        _ url: String, mediaType: String, _ body: [UInt8], authorization: String,
        within seconds: UInt32 = NoticeClient.secondsUsual,
        sign: (SignedRequestParts) throws -> [(name: String, value: String)]
    ) async throws -> Int {
        guard let address = NoticeAddress(url) else { throw Refusal.malformed }
        var request = HTTPClientRequest(url: address.url)
        request.method = .POST
        let type = (name: "content-type", value: mediaType)
        let parts = SignedRequestParts(
            method: "POST", authority: address.authority, path: address.path, query: address.query,
            headers: [type])
        request.headers.add(name: type.name, value: type.value)
        for (name, value) in try sign(parts) { request.headers.add(name: name, value: value) }
        if !authorization.isEmpty {
            request.headers.add(name: "authorization", value: authorization)
        }
        request.body = .bytes(ByteBuffer(bytes: body))
        // What it says besides is nothing to this node.
        return Int(
            try await send(
                request, to: address, within: seconds, limitBytes: NoticeClient.answerBytesMax
            ).answer.status.code)
    }

    /// Reads a document.
    ///
    /// - Returns: with for how long it may be kept, where `Cache-Control` says so.
    /// - Throws: ``Refusal``, and errors of the connection, also where it is larger than
    ///   `limitBytes`.
    package func get(
        _ url: String, limitBytes: Int
    ) async throws -> (status: Int, body: [UInt8], keptSeconds: UInt64?) {
        guard let address = NoticeAddress(url) else { throw Refusal.malformed }
        let (answer, body) = try await send(
            HTTPClientRequest(url: address.url), to: address, limitBytes: limitBytes)
        let rules = answer.headers[canonicalForm: "cache-control"].map { $0.lowercased() }
        let ages = rules.filter { $0.hasPrefix("max-age=") }
            .map { UInt64($0.dropFirst("max-age=".count)) ?? 0 }
        let isFleeting = rules.contains("no-store") || rules.contains("no-cache")
        return (Int(answer.status.code), try body.get(), isFleeting ? 0 : ages.min())
    }

    /// - Returns: the answer with its body, or why that did not come.
    private func send(
        _ request: HTTPClientRequest, to address: NoticeAddress,
        within seconds: UInt32 = NoticeClient.secondsUsual, limitBytes: Int
    ) async throws -> (answer: HTTPClientResponse, body: Result<[UInt8], any Error>) {
        let place = try await self.place(of: address)
        var request = request
        request.headers.add(name: "user-agent", value: "cairn")
        var configuration = HTTPClient.Configuration(
            redirectConfiguration: .disallow,
            timeout: .init(connect: NoticeClient.connectTimeout))
        configuration.connectionPool.retryConnectionEstablishment = false
        configuration.httpVersion = .http1Only
        if place != address.host { configuration.dnsOverride = [address.host: place] }
        // A client of its own: the address that was looked up counts for this request alone.
        let http = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
        do {
            let answer = try await http.execute(
                request, deadline: .now() + TimeAmount.seconds(Int64(seconds)))
            let body: Result<[UInt8], any Error>
            do {
                body = .success(try await answer.bytes(upTo: limitBytes))
            } catch { body = .failure(error) }
            try await http.shutdown()
            return (answer, body)
        } catch {
            try? await http.shutdown()
            throw error
        }
    }

    /// The IP address to which a notice goes.
    ///
    /// - Throws: ``Refusal``.
    package func place(of address: NoticeAddress) async throws -> String {
        let isAllowed = inside.contains(address.hostAndPort)
        guard address.isSecure || isAllowed else { throw Refusal.insecure }
        let found = try await lookUp(address.host, address.port)
        guard let first = found.first, let place = first.ipAddress else { throw Refusal.inside }
        guard isAllowed || found.allSatisfy(OutsideAddress.isPublic) else { throw Refusal.inside }
        return place
    }

    /// Asks the system, on a thread that may wait.
    package static let addresses: @Sendable (String, Int) async throws -> [SocketAddress] = {
        host, port in
        try await NoticeClient.threads.runIfActive {
            var hints = addrinfo()
            hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
            var found: UnsafeMutablePointer<addrinfo>?
            guard getaddrinfo(host, String(port), &hints, &found) == 0 else {
                throw Refusal.inside
            }
            defer { freeaddrinfo(found) }
            var addresses = [SocketAddress]()
            var next = found
            while let info = next?.pointee {
                next = info.ai_next
                guard let address = info.ai_addr else { continue }
                switch info.ai_family {
                case AF_INET:
                    addresses.append(
                        address.withMemoryRebound(to: sockaddr_in.self, capacity: 1) {
                            SocketAddress($0.pointee)
                        })
                case AF_INET6:
                    addresses.append(
                        address.withMemoryRebound(to: sockaddr_in6.self, capacity: 1) {
                            SocketAddress($0.pointee)
                        })
                default: continue
                }
            }
            return addresses
        }
    }
}
