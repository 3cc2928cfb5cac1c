import CairnKit
import FoundationEssentials

/// The file of `cairn serve --config`: JSON, every key optional, unknown keys refused.
struct ServeConfiguration: Sendable {
    /// The settings that are also options.
    var options: [OptionSetting.Default] = []
    /// Name of the network, at the first start.
    var network: String?
    /// MiB that are kept free on the disk: below that, writes are refused.
    var reserveMiB: Int?
    /// The size of the cache of encrypted local copies, in GiB.
    var cacheGiB: Int?
    /// For how many blocks back the state can be proved.
    var stateHistoryBlocks: Int?
    /// GiB of the largest file, and hours for which an upload may be unfinished.
    var fileGiB: Int?
    var uploadHours: Int?
    /// How long members may read each other's records without hearing from a majority of members.
    /// The ledger fixes this value at the network's first start.
    var silenceSeconds: Int?
    /// The basis on which staff share records with other members. It is also fixed at the first
    /// start.
    var sharing: PolicyEnvironment.Model?
    /// Roles that the network defines, each with the built-in role whose permissions it has. The
    /// ledger also takes them at the first start.
    var roles: [String: Role] = [:]
    /// The shortest interval between commits of the audit log's root to the ledger.
    var receiptSeconds: Int?
    /// The idle timeout of console sessions.
    var idleMinutes: Int?
    /// The lowest level that is logged: trace, debug, info, notice, warning, error or critical.
    var logLevel = Logger.Level.info
    /// How often a checkpoint is timestamped, and how long a block may remain without a timestamp.
    var timestampIntervalSeconds: Int?
    var timestampWindowSeconds: Int?

    /// The mail server's HOST:PORT, the sender's address, the account's name, a file with its
    /// password, and a PEM file with the CAs that may issue the server's certificate.
    var mailServer: String?
    var mailFrom: String?
    var mailUser: String?
    var mailPassword: String?
    var mailCertificates: String?
    /// For XOAUTH2, where `mailPassword` holds the client secret.
    var mailTokenURL, mailClientID, mailScope: String?
    /// Whether the mail server uses STARTTLS; if unset, the port decides.
    var mailStartTLS: Bool?

    /// The file, if it has one of the `sections` that connectors read for themselves.
    var file: ConfigSection?
    private static let sections = [InterfaceConfiguration.setting, "dicom"]
    private var hasSections = false

    /// Largest file.
    static let bytesMax = 64 * 1024

    private enum Key: String, CaseIterable, CodingKey {
        case network, reserveMiB, cacheGiB
        case stateHistoryBlocks, fileGiB, uploadHours, silenceSeconds, sharing, roles
        case receiptSeconds, idleMinutes, logLevel
        case timestampIntervalSeconds, timestampWindowSeconds
        case mailServer, mailStartTLS, mailFrom, mailUser, mailPassword, mailCertificates
        case mailTokenURL, mailClientID, mailScope
    }

    init() {}

    /// Reads the file's text.
    init(json: [UInt8], path: String) throws {
        let json = try ConfigText.json(json, path: path, hint: Strict.hint)
        do {
            self = try JSONDecoder().decode(Strict.self, from: Data(json)).configuration
        } catch let problem as Strict.Problem {
            throw CommandFailure.usage("\(path): \(problem.text)", hint: Strict.hint)
        } catch let error as DecodingError {
            throw CommandFailure.usage("\(path): \(Strict.words(error))", hint: Strict.hint)
        } catch {
            throw CommandFailure.usage(
                "\(path) is not a valid configuration file", hint: Strict.hint)
        }
        if hasSections { file = try ConfigSection(json: json, path: path) }
    }

    /// Decodes and refuses keys that are not known: a mistyped one must not pass silently.
    private struct Strict: Decodable {
        let configuration: ServeConfiguration

        struct Problem: Error { let text: String }

        static let hint =
            "expected a JSON object with any of: "
            + (OptionSetting.all.map(\.name) + Key.allCases.map(\.rawValue) + sections).joined(
                separator: ", ")

        static func words(_ error: DecodingError) -> String {
            switch error {
            case .typeMismatch(_, let context), .valueNotFound(_, let context):
                "\(context.codingPath.first?.stringValue ?? "the file") has the wrong type: "
                    + "quote strings, but not numbers or booleans"
            case .dataCorrupted(let context) where !context.codingPath.isEmpty:
                "\(context.codingPath[0].stringValue) has an invalid value"
            default: "invalid JSON"
            }
        }

        private struct AnyKey: CodingKey {
            let stringValue: String
            var intValue: Int? { nil }
            init?(stringValue: String) { self.stringValue = stringValue }
            init?(intValue: Int) { nil }
        }

        init(from decoder: any Decoder) throws {
            var result = ServeConfiguration()
            let all = try decoder.container(keyedBy: AnyKey.self)
            for key in all.allKeys where Key(rawValue: key.stringValue) == nil {
                if let option = OptionSetting.all.first(where: { $0.name == key.stringValue }) {
                    let value = try all.superDecoder(forKey: key).singleValueContainer()
                    result.options.append(try option.read(value))
                } else if (sections + [InterfaceConfiguration.formerSetting]).contains(
                    key.stringValue)
                {
                    result.hasSections = true
                } else {
                    throw Problem(text: "unknown setting \(key.stringValue)")
                }
            }
            let values = try decoder.container(keyedBy: Key.self)
            result.network = try values.decodeIfPresent(String.self, forKey: .network)
            result.reserveMiB = try values.decodeIfPresent(Int.self, forKey: .reserveMiB)
            result.cacheGiB = try values.decodeIfPresent(Int.self, forKey: .cacheGiB)
            result.stateHistoryBlocks =
                try values.decodeIfPresent(Int.self, forKey: .stateHistoryBlocks)
            result.fileGiB = try values.decodeIfPresent(Int.self, forKey: .fileGiB)
            result.uploadHours = try values.decodeIfPresent(Int.self, forKey: .uploadHours)
            result.silenceSeconds = try values.decodeIfPresent(Int.self, forKey: .silenceSeconds)
            result.receiptSeconds = try values.decodeIfPresent(Int.self, forKey: .receiptSeconds)
            result.idleMinutes = try values.decodeIfPresent(Int.self, forKey: .idleMinutes)
            result.logLevel = try Strict.logLevel(values)
            result.sharing = try Strict.sharing(values)
            result.roles = try Strict.roles(values)
            result.timestampIntervalSeconds =
                try values.decodeIfPresent(Int.self, forKey: .timestampIntervalSeconds)
            result.timestampWindowSeconds =
                try values.decodeIfPresent(Int.self, forKey: .timestampWindowSeconds)
            try Strict.readMail(values, into: &result)
            for (name, value) in [
                ("reserveMiB", result.reserveMiB), ("cacheGiB", result.cacheGiB),
                ("timestampIntervalSeconds", result.timestampIntervalSeconds),
                ("timestampWindowSeconds", result.timestampWindowSeconds),
                ("stateHistoryBlocks", result.stateHistoryBlocks),
                ("fileGiB", result.fileGiB), ("uploadHours", result.uploadHours),
                ("silenceSeconds", result.silenceSeconds),
                ("receiptSeconds", result.receiptSeconds), ("idleMinutes", result.idleMinutes),
            ] {
                // Recovery after a crash may resume from a state that is as many blocks old as the
                // default.
                let least =
                    name == "stateHistoryBlocks"
                    ? Int(NodeConfiguration.stateHistoryBlocksDefault) : 1
                if let value, !(least...1_000_000).contains(value) {
                    throw Problem(text: "\(name) must be a number from \(least) to 1000000")
                }
            }
            configuration = result
        }

        private static func readMail(
            _ values: KeyedDecodingContainer<Key>, into result: inout ServeConfiguration
        ) throws {
            func text(_ key: Key) throws -> String? {
                try values.decodeIfPresent(String.self, forKey: key)
            }
            result.mailStartTLS = try values.decodeIfPresent(Bool.self, forKey: .mailStartTLS)
            result.mailServer = try text(.mailServer)
            result.mailFrom = try text(.mailFrom)
            result.mailUser = try text(.mailUser)
            result.mailPassword = try text(.mailPassword)
            result.mailCertificates = try text(.mailCertificates)
            result.mailTokenURL = try text(.mailTokenURL)
            result.mailClientID = try text(.mailClientID)
            result.mailScope = try text(.mailScope)
        }

        private static func logLevel(
            _ values: KeyedDecodingContainer<Key>
        ) throws -> Logger.Level {
            guard let text = try values.decodeIfPresent(String.self, forKey: .logLevel) else {
                return .info
            }
            guard let level = Logger.Level(rawValue: text.lowercased()) else {
                let all = Logger.Level.allCases.map(\.rawValue).joined(separator: ", ")
                throw Problem(text: "logLevel must be one of: \(all)")
            }
            return level
        }

        private static func sharing(
            _ values: KeyedDecodingContainer<Key>
        ) throws -> PolicyEnvironment.Model? {
            guard let text = try values.decodeIfPresent(String.self, forKey: .sharing) else {
                return nil
            }
            guard let model = PolicyEnvironment.Model(rawValue: text.lowercased()) else {
                let all = PolicyEnvironment.Model.allCases.map(\.rawValue).joined(separator: ", ")
                throw Problem(text: "sharing must be one of: \(all)")
            }
            return model
        }

        private static func roles(
            _ values: KeyedDecodingContainer<Key>
        ) throws -> [String: Role] {
            let named = try values.decodeIfPresent([String: String].self, forKey: .roles) ?? [:]
            return try Dictionary(
                uniqueKeysWithValues: named.map { name, like in
                    guard Name.isValid(name), Role(rawValue: name) == nil else {
                        throw Problem(
                            text:
                                "the role \(name) is built in, or has characters other than "
                                + "lower-case letters, digits and hyphens")
                    }
                    guard let role = Role.recordAuthors.first(where: { $0.rawValue == like }) else {
                        let all = Role.recordAuthors.map(\.rawValue).joined(separator: ", ")
                        throw Problem(
                            text: "the role \(name) must be based on one of: \(all)")
                    }
                    return (name, role)
                })
        }
    }
}

extension ServeConfiguration {
    /// The names of settings that were fixed at the network's first start and now have another
    /// value in the file. The new values have no effect, though the operator may rely on them.
    func unheeded(by genesis: Genesis) -> [String] {
        let parameters = genesis.body.parameters
        let model = PolicyEnvironment.Model(rawValue: parameters.sharing) ?? .relationship
        // If the genesis sets no limit, it is one hour.
        let silenceMs = parameters.silenceMaxMs > 0 ? parameters.silenceMaxMs : Duration.hours(1).ms
        let wantedMs = silenceSeconds.map { UInt64($0) * 1_000 } ?? silenceMs
        return ((sharing ?? model) == model ? [] : ["sharing"])
            + (wantedMs == silenceMs ? [] : ["silenceSeconds"])
    }
}
