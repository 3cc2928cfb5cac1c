import CairnKit

/// An object in the configuration file that a connector reads for itself. An absent setting is
/// `nil`; a wrong one throws a usage failure that names the file and the setting's whole path.
struct ConfigSection: Sendable {
    /// Its key in the enclosing object.
    let name: String
    private let view: JSONView
    /// Such as `cairn.json: interfaces.lab.`
    private let prefix: String

    /// The whole file.
    init(json: [UInt8], path: String) throws {
        do { view = try JSONDocument(input: json).root } catch {
            throw CommandFailure.usage("\(path): \(error)", hint: "correct the file")
        }
        name = ""
        prefix = "\(path): "
    }

    private init(name: String, view: JSONView, prefix: String) {
        self.name = name
        self.view = view
        self.prefix = prefix
    }

    var keys: [String] { view.members.compactMap(\.key.string) }

    /// - Parameter problem: continues a sentence that starts with the setting's path.
    func failure(
        _ key: String, _ problem: String, hint: String = "see docs/reference/configuration.md"
    ) -> CommandFailure {
        .usage("\(prefix)\(key) \(problem)", hint: hint)
    }

    /// An object that may have only the `known` keys.
    func section(_ key: String, known: [String]) throws -> ConfigSection? {
        guard let section = try object(key) else { return nil }
        if let stray = section.keys.first(where: { !known.contains($0) }) {
            throw section.failure(
                stray, "is an unknown setting",
                hint: "expected any of: " + known.joined(separator: ", "))
        }
        return section
    }

    /// The members of an object whose keys are names that the operator chose.
    func sections(_ key: String, known: [String]) throws -> [ConfigSection] {
        guard let all = try object(key) else { return [] }
        return try all.keys.compactMap { try all.section($0, known: known) }
    }

    func string(_ key: String) throws -> String? {
        try value(key, "a string that is not empty") { $0.string == "" ? nil : $0.string }
    }

    func bool(_ key: String) throws -> Bool? {
        try value(key, "true or false, without quotes") { $0.bool }
    }

    func integer(_ key: String, in range: ClosedRange<Int>) throws -> Int? {
        try value(key, "a number from \(range.lowerBound) to \(range.upperBound)") {
            $0.integer.flatMap { range.contains($0) ? $0 : nil }
        }
    }

    func strings(_ key: String) throws -> [String]? {
        try value(key, "a list of one or more strings") { list in
            let all = list.elements.map(\.string)
            return all.isEmpty || all.contains(nil) ? nil : all.compactMap { $0 }
        }
    }

    func address(_ key: String) throws -> ListenAddress? {
        try value(key, "\"HOST:PORT\"") { $0.string.flatMap(ListenAddress.init) }
    }

    func person(_ key: String) throws -> Identifier? {
        try value(key, "a person's id, as cairn person list shows it") {
            $0.string.flatMap { Identifier(hex: $0) }
        }
    }

    func addressList(_ key: String) throws -> AddressList? {
        guard let entries = try strings(key) else { return nil }
        do { return try AddressList(entries) } catch { throw failure(key, "is invalid: \(error)") }
    }

    private func object(_ key: String) throws -> ConfigSection? {
        try value(key, "an object") {
            $0.kind == .object
                ? ConfigSection(name: key, view: $0, prefix: prefix + key + ".") : nil
        }
    }

    private func value<Value>(_ key: String, _ expected: String, _ read: (JSONView) -> Value?)
        throws -> Value?
    {
        guard let found = view[key] else { return nil }
        guard let value = read(found) else { throw failure(key, "must be \(expected)") }
        return value
    }
}
