import BulkImport
import CairnKit

/// Options of `cairn serve` that name services outside of the network.
package struct OutsideOptions: ParsableArguments, Sendable {
    @Option(
        help: ArgumentHelp(
            """
            "KEY URL" of a witness that cosigns this log's checkpoints (C2SP tlog-witness). \
            Repeatable.
            """, valueName: "key url"))
    var witness: [String] = []

    @Option(
        help: ArgumentHelp(
            """
            KEY of another log whose checkpoints this node cosigns as a witness, at \
            /api/v1/witness. Repeatable.
            """, valueName: "key"))
    var witnessLog: [String] = []

    @Option(help: "The URL of an RFC 3161 authority that timestamps this node's checkpoints.")
    var timestampAuthority: String?

    @Option(help: "A PEM file with the timestamp authority's certificates or their issuers.")
    var timestampCertificates: String?

    @Flag(help: "Refuse writes while a timestamp is overdue. (default: warn)")
    var timestampRequired = false

    @Option(
        help: ArgumentHelp(
            """
            An internal HOST:PORT that may receive webhooks or serve applications' public keys. \
            Repeatable.
            """, valueName: "host:port"))
    var noticeHost: [String] = []

    @Option(
        help: ArgumentHelp(
            "A URL below which $import may fetch files. Repeatable.", valueName: "url"))
    var importSource: [String] = []

    /// The most witnesses, and the most witnessed logs, that the options may list.
    private static let countMax = 64

    func importSources() throws -> ImportSources {
        ImportSources(
            try importSource.map { text in
                guard let url = HTTPURL(base: text) else {
                    throw CommandFailure.usage(
                        "--import-source: \(text) is not an http or https URL without a query",
                        hint: "write --import-source https://files.example.org/export")
                }
                return url
            })
    }

    /// Applies these options to the node's configuration.
    ///
    /// - Throws: `CommandFailure` with status 2.
    func apply(_ settings: ServeConfiguration, to node: inout NodeConfiguration) throws {
        guard witness.count <= Self.countMax, witnessLog.count <= Self.countMax else {
            throw CommandFailure.usage(
                "at most \(Self.countMax) witnesses and \(Self.countMax) logs are allowed",
                hint: "specify fewer")
        }
        node.witnesses = try witness.map(Self.witness)
        node.witnessedLogs = try witnessLog.map(Self.log)
        for names in [node.witnesses.map(\.key.name), node.witnessedLogs.map(\.name)]
        where Set(names).count < names.count {
            throw CommandFailure.usage(
                "a witness or log is listed twice", hint: "remove the duplicate")
        }
        node.timestamps = try plan(settings)
    }

    /// The client that posts notifications to user-supplied URLs.
    ///
    /// - Throws: `CommandFailure` with status 2.
    func notices() throws -> NoticeClient {
        let hosts = try noticeHost.map { text in
            guard let address = ListenAddress(text), address.port > 0 else {
                throw CommandFailure.usage(
                    "\(text) is not a valid HOST:PORT",
                    hint: "for example --notice-host alerts.hospital.example:8443")
            }
            return "\(address.urlHost.lowercased()):\(address.port)"
        }
        return NoticeClient(inside: Set(hosts))
    }

    private static func witness(_ text: String) throws -> OutsideWitness {
        let parts = text.split(separator: " ", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 2, let key = try? NoteKey(text: parts[0]),
            key.algorithm == .cosignature, let address = HTTPURL(base: parts[1])
        else {
            throw CommandFailure.usage(
                "a witness must be given as \"KEY URL\"",
                hint: "write the key as name+hash+base64 of algorithm 4, a space, and its http(s) "
                    + "address without /add-checkpoint")
        }
        return OutsideWitness(url: address.description, key: key)
    }

    private static func log(_ text: String) throws -> NoteKey {
        guard let key = try? NoteKey(text: text), key.algorithm == .ed25519 else {
            throw CommandFailure.usage(
                "a log's key is not name+hash+base64 of algorithm 1",
                hint: "copy the first of its checkpoint keys")
        }
        return key
    }

    func plan(_ settings: ServeConfiguration) throws -> TimestampPlan? {
        guard let url = timestampAuthority else {
            guard timestampCertificates == nil, !timestampRequired else {
                throw CommandFailure.usage(
                    "timestamp options require a timestamp authority",
                    hint: "add --timestamp-authority URL")
            }
            return nil
        }
        guard let address = HTTPURL(base: url) else {
            throw CommandFailure.usage(
                "\(url) is not a valid timestamp authority URL",
                hint: "write it as http://host/path")
        }
        func ms(_ seconds: Int?, _ usual: UInt64) -> UInt64 {
            seconds.map { UInt64($0) * 1_000 } ?? usual
        }
        let interval = ms(settings.timestampIntervalSeconds, TimestampPlan.intervalMsUsual)
        let window = ms(settings.timestampWindowSeconds, TimestampPlan.windowMsUsual)
        guard interval < window else {
            throw CommandFailure.usage(
                "timestamps are requested every \(interval / 1_000) s but overdue after "
                    + "\(window / 1_000) s: all would be overdue",
                hint: "set timestampWindowSeconds well above timestampIntervalSeconds")
        }
        guard let path = timestampCertificates else {
            throw CommandFailure.usage(
                "the timestamp authority's certificates are missing",
                hint: "add --timestamp-certificates FILE")
        }
        let pem = try WatchedFiles.read(path)
        guard let text = String(validating: pem, as: UTF8.self),
            let authority = try? TimestampAuthority(pem: text)
        else {
            throw CommandFailure.usage(
                "\(path) contains no PEM certificates",
                hint: "use the authority's certificate or its issuer's")
        }
        return TimestampPlan(
            url: address.description, authority: authority, intervalMs: interval, windowMs: window,
            isRequired: timestampRequired)
    }
}
