import CFeatureFiles
import CairnKit

/// The value sets that R4 binds as required, and their code systems.
enum CoreTerminology {
    /// The JSON of each resource, by its type and URL with a space between them.
    private static let resources: [String: [UInt8]] = {
        let lines = String(cString: cairn_core_terminology).utf8.split(
            separator: UInt8(ascii: "\n"))
        let pairs = lines.map { line in
            let name = line.prefix { $0 != UInt8(ascii: "{") }
            return (String(decoding: name.dropLast(), as: UTF8.self), Array(line[name.endIndex...]))
        }
        return Dictionary(pairs, uniquingKeysWith: { first, _ in first })
    }()

    static func resource(_ type: String, _ wanted: Canonical) throws -> JSONView? {
        guard let json = resources["\(type) \(wanted.url)"] else { return nil }
        let resource = try JSONDocument(parsing: json).root
        return Canonical(of: resource).satisfies(wanted) ? resource : nil
    }
}
