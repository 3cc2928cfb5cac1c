import FoundationEssentials
import IPFSBackend
import LedgerCore
import S3Backend
package import Vault

/// `DIR/providers.json`: a node's storage backends and residency policy. Without the file, the node
/// uses six folders in its data directory. The format is in docs/operations/storage.md.
package struct ProvidersFile: Decodable {
    /// One provider: a directory, a bucket with its endpoint, a kubo, or another member's node.
    struct Entry: Decodable {
        let name: String
        let tier: String?
        let jurisdiction: String?
        let directory: String?
        let bucket: String?
        let endpoint: String?
        let region: String?
        let prefix: String?
        let addressing: String?
        let credentials: String?
        let ipfs: String?
        let peer: String?
        let member: String?
        /// Whether its fragments are being moved to other backends.
        let draining: Bool?

        enum CodingKeys: String, CodingKey, CaseIterable {
            case name, tier, jurisdiction, directory, bucket, endpoint, region, prefix, addressing
            case credentials, ipfs, peer, member, draining
        }
    }

    /// An entry that has no unknown setting.
    private struct CheckedEntry: Decodable {
        let entry: Entry

        init(from decoder: any Decoder) throws {
            try AnyKey.requireKnown(decoder, Entry.CodingKeys.allCases.map(\.rawValue))
            entry = try Entry(from: decoder)
        }
    }

    let cold: ColdSettings
    let providers: [Entry]
    let residency: [String]?
    let dataShards: Int
    let parityShards: Int
    let durableMargin: Int
    /// The name of the peer that holds this node's token index.
    let tokenIndex: String?
    let scrubDays: Int
    let scrubMiBPerSecond: Int

    private enum Key: String, CodingKey, CaseIterable {
        case providers, residency, dataShards, parityShards, durableMargin, tokenIndex
        case scrubDays, scrubMiBPerSecond
    }

    /// Largest file: some hundred providers.
    package static let bytesMax = 64 * 1024

    package init(from decoder: any Decoder) throws {
        try AnyKey.requireKnown(
            decoder, Key.allCases.map(\.rawValue) + ColdSettings.CodingKeys.allCases.map(\.rawValue)
        )
        cold = try ColdSettings(from: decoder)
        let values = try decoder.container(keyedBy: Key.self)
        func number(_ key: Key, or usual: Int) throws -> Int {
            try values.decodeIfPresent(Int.self, forKey: key) ?? usual
        }
        let code = ErasureCode.standard
        providers = try values.decode([CheckedEntry].self, forKey: .providers).map(\.entry)
        residency = try values.decodeIfPresent([String].self, forKey: .residency)
        dataShards = try number(.dataShards, or: code.dataShards)
        parityShards = try number(.parityShards, or: code.parityShards)
        durableMargin = try number(.durableMargin, or: 1)
        tokenIndex = try values.decodeIfPresent(String.self, forKey: .tokenIndex)
        let pace = VaultConfiguration.ScrubPace()
        scrubDays = try number(.scrubDays, or: pace.days)
        scrubMiBPerSecond = try number(.scrubMiBPerSecond, or: pace.bytesPerSecond >> 20)
        guard (0...3_650).contains(scrubDays), (1...100_000).contains(scrubMiBPerSecond) else {
            throw Problem(text: "scrubDays must be 0 to 3650, and scrubMiBPerSecond 1 to 100000")
        }
    }

    /// An invalid or unknown setting; a mistyped key must not pass silently.
    private struct Problem: Error { let text: String }

    private struct AnyKey: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }
        init?(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }

        static func requireKnown(_ decoder: any Decoder, _ known: [String]) throws {
            for key in try decoder.container(keyedBy: AnyKey.self).allKeys
            where !known.contains(key.stringValue) {
                throw Problem(text: "unknown setting \(key.stringValue)")
            }
        }
    }
}

extension ProvidersFile {
    /// The vault configuration from the file, or the default if there is no file.
    ///
    /// - Parameter text: proposed content to use instead of the file's.
    /// - Throws: `NodeError.conflict` for an invalid file.
    package static func configuration(
        _ directory: DataDirectory, reading text: [UInt8]? = nil
    ) throws -> VaultConfiguration {
        var configuration = VaultConfiguration(directory: directory.path)
        guard text != nil || FileSystem.exists(directory.providersFile) else {
            return configuration
        }
        do {
            let file = try read(directory, text)
            configuration.erasureCode = try ErasureCode(
                dataShards: file.dataShards, parityShards: file.parityShards)
            configuration.durableMargin = file.durableMargin
            configuration.residency = try file.residency.map { codes in
                Residency(Set(try codes.map(jurisdiction)))
            }
            configuration.providers = try file.providers.map { try $0.provider(directory) }
            configuration.draining = Set(file.providers.filter { $0.draining == true }.map(\.name))
            configuration.scrubPace.days = file.scrubDays
            configuration.scrubPace.bytesPerSecond = file.scrubMiBPerSecond << 20
            configuration.cold = try file.cold.tier(
                Dictionary(
                    file.providers.compactMap { entry in entry.tier.map { (entry.name, $0) } },
                    uniquingKeysWith: { first, _ in first }), code: configuration.erasureCode)
            try configuration.check()
            try requirePlaces(configuration.providers)
            if let name = file.tokenIndex, holder(name, among: configuration) == nil {
                throw Problem(
                    text: "tokenIndex must name a storage backend that is a peer, not \(name)")
            }
        } catch let error as NodeError {
            throw error
        } catch let problem as Problem {
            throw unusable(directory, problem.text)
        } catch VaultError.refused(let reason) {
            throw unusable(directory, reason)
        } catch let error as DecodingError {
            throw unusable(directory, words(error))
        }
        return configuration
    }

    /// Refuses two backends with the same location: a scrub would take each one's fragments for
    /// surplus copies of the other's, and remove both.
    private static func requirePlaces(_ providers: [any StorageBackend]) throws {
        var names: [String: String] = [:]
        for provider in providers {
            guard let other = names.updateValue(provider.name, forKey: provider.place) else {
                continue
            }
            throw Problem(
                text:
                    "\(provider.name) has the same location as \(other): both would be lost at once"
            )
        }
    }

    private static func read(
        _ directory: DataDirectory, _ text: [UInt8]? = nil
    ) throws -> ProvidersFile {
        let bytes = try text ?? FileSystem.read(directory.providersFile, limitBytes: bytesMax)
        return try JSONDecoder().decode(ProvidersFile.self, from: Data(bytes))
    }

    /// Who holds this node's token index; `nil` where nobody does.
    package static func tokenHolder(
        _ directory: DataDirectory, among configuration: VaultConfiguration
    ) throws -> PeerProvider? {
        guard FileSystem.exists(directory.providersFile) else { return nil }
        return try read(directory).tokenIndex.flatMap { holder($0, among: configuration) }
    }

    /// Like `tokenHolder`, but also applies the residency policy.
    ///
    /// - Throws: `NodeError.conflict` where the residency policy excludes the holder.
    package static func allowedTokenHolder(
        _ directory: DataDirectory, among configuration: VaultConfiguration
    ) throws -> PeerProvider? {
        guard let holder = try tokenHolder(directory, among: configuration) else { return nil }
        if let why = configuration.residency?.excludes(holder.jurisdiction) {
            throw unusable(directory, "tokenIndex names \(holder.name), which is \(why)")
        }
        return holder
    }

    private static func holder(
        _ name: String, among configuration: VaultConfiguration
    ) -> PeerProvider? {
        (configuration.providers.first { $0.name == name } as? PeerProvider)?.forPostings
    }

    /// The backend folders directly below `DIR/providers`, relative to DIR, and whether each is
    /// draining.
    package static func folders(
        _ directory: DataDirectory
    ) throws -> [(path: String, isDraining: Bool)] {
        let above = directory.path + "/providers"
        let configuration = try configuration(directory)
        return configuration.providers.compactMap { provider in
            // The file and the command line may name the same folder in different ways.
            guard provider.isNear, let slash = provider.place.lastIndex(of: "/"),
                FileSystem.isSame(String(provider.place[..<slash]), above)
            else { return nil }
            let name = provider.place[slash...].dropFirst()
            return ("providers/\(name)", configuration.draining.contains(provider.name))
        }
    }

    package static func unusable(_ directory: DataDirectory, _ what: String) -> NodeError {
        NodeError(
            .conflict, "\(directory.providersFile): \(what)",
            hint: "docs/operations/storage.md describes the file's format")
    }

    private static func words(_ error: DecodingError) -> String {
        switch error {
        case .keyNotFound(let key, _): "\(key.stringValue) is missing"
        case .typeMismatch(_, let context), .valueNotFound(_, let context):
            "\(context.codingPath.last?.stringValue ?? "a value") has the wrong type"
        default: "the file is not valid JSON"
        }
    }

    /// An ISO 3166-1 code of two letters.
    fileprivate static func jurisdiction(_ code: String) throws -> String {
        guard code.utf8.count == 2, code.utf8.allSatisfy({ (0x41...0x5a).contains($0) }) else {
            throw Problem(text: "jurisdiction must be an ISO 3166-1 code such as DE, not \(code)")
        }
        return code
    }

    fileprivate static func problem(_ text: String) -> any Error { Problem(text: text) }
}

extension ProvidersFile.Entry {
    /// Longest name, which appears in every catalogue record, in metrics and in logs.
    private static let nameBytesMax = 64

    fileprivate func provider(_ directory: DataDirectory) throws -> any StorageBackend {
        let isPlain = name.utf8.allSatisfy { byte in
            switch byte {
            case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x2e, 0x5f: true
            default: false
            }
        }
        guard isPlain, (1...Self.nameBytesMax).contains(name.utf8.count) else {
            throw ProvidersFile.problem("a name must have 1 to 64 letters, digits, '-', '.' or '_'")
        }
        let jurisdiction = try jurisdiction.map(ProvidersFile.jurisdiction)
        if let ipfs {
            let others = [self.directory, bucket, endpoint, region, addressing, peer, member]
            guard others.allSatisfy({ $0 == nil }) else {
                throw ProvidersFile.problem(
                    "\(name) must be only one of ipfs, peer, directory and bucket")
            }
            return try IPFSProvider(
                name: name, api: ipfs, prefix: prefix,
                tokenFile: credentials.map { resolved($0, directory) }, jurisdiction: jurisdiction)
        }
        if peer != nil || member != nil { return try peerProvider(jurisdiction) }
        if let path = self.directory {
            guard bucket == nil, endpoint == nil, region == nil, credentials == nil else {
                throw ProvidersFile.problem("\(name) must be a directory or a bucket, not both")
            }
            return DirectoryProvider(
                name: name, path: try folder(path, directory), jurisdiction: jurisdiction)
        }
        guard let bucket, let endpoint, let region else {
            throw ProvidersFile.problem(
                "\(name) needs a directory, a peer, ipfs, or a bucket with endpoint and region")
        }
        let style = addressing ?? S3Bucket.Addressing.path.rawValue
        guard let addressing = S3Bucket.Addressing(rawValue: style) else {
            throw ProvidersFile.problem("the addressing of \(name) must be path or host")
        }
        return S3Provider(
            name: name,
            bucket: try S3Bucket(
                endpoint: endpoint, bucket: bucket, region: region, prefix: prefix ?? "",
                addressing: addressing),
            credentials: credentials.map { .file(resolved($0, directory)) } ?? .environment,
            jurisdiction: jurisdiction)
    }

    private func peerProvider(_ jurisdiction: String?) throws -> PeerProvider {
        guard directory == nil, bucket == nil, endpoint == nil, region == nil, credentials == nil
        else {
            throw ProvidersFile.problem("\(name) must be only one of peer, directory and bucket")
        }
        // The rest of the URL is checked when it is dialled, so that one bad peer stops no node.
        guard let peer, peer.hasPrefix("https://"),
            let member = member.flatMap(Identifier.init(hex:))
        else {
            throw ProvidersFile.problem(
                "\(name) needs a node's https URL in peer, and its member's id in member")
        }
        return PeerProvider(name: name, address: peer, member: member, jurisdiction: jurisdiction)
    }

    /// Resolves a path and strips trailing slashes, so that a folder has one spelling. Refuses
    /// folders nested deeper in `DIR/providers`, which backups would skip.
    private func folder(_ path: String, _ directory: DataDirectory) throws -> String {
        let place = DataDirectory(resolved(path, directory)).path
        let start = "\(directory.path)/providers/"
        guard !place.hasPrefix(start) || !place.dropFirst(start.count).contains("/") else {
            throw ProvidersFile.problem(
                "\(name) must be directly inside the providers directory, or outside it: backups "
                    + "skip nested directories"
            )
        }
        return place
    }

    /// Resolves a relative path against the data directory.
    private func resolved(_ path: String, _ directory: DataDirectory) -> String {
        path.hasPrefix("/") ? path : "\(directory.path)/\(path)"
    }
}
