import CairnKit
import Studies
import Views

/// What a researcher asks for.
struct ExtractRequest: Sendable {
    /// A view, and the name of its file without the extension.
    struct Table: Sendable {
        let name: String
        let view: ViewDefinition
    }

    static let formats: [TableFormat] = [.csv, .ndjson]
    static let viewsMax = 32
    /// Of a request in JSON.
    static let bytesMax = 2 << 20
    private static let nameBytesMax = 64

    let study: String?
    let format: TableFormat
    private let views: [JSONView]

    init(study: String?, format: String?, views: [JSONView] = []) throws {
        guard let known = Self.formats.first(where: { $0.rawValue == format ?? "csv" }) else {
            throw NodeError(.badRequest, "format must be csv or ndjson")
        }
        guard views.count <= Self.viewsMax else {
            throw NodeError(.badRequest, "an extract has at most \(Self.viewsMax) views")
        }
        self.study = study
        self.format = known
        self.views = views
    }

    init(json bytes: [UInt8]) throws {
        let fields: KeyValuePairs<String, JSONKind> = [
            "study": .string, "format": .string, "views": .array,
        ]
        let root: JSONView
        do { root = try JSONDocument(input: bytes).root } catch {
            throw NodeError(.badRequest, "\(error)")
        }
        let isKnown = root.members.allSatisfy { member in
            fields.contains { $0.key == member.key.string && $0.value == member.value.kind }
        }
        guard root.kind == .object, isKnown else {
            throw NodeError(
                .badRequest,
                "the body must be a JSON object with only "
                    + fields.map { "\($0) (\($1))" }.joined(separator: ", "))
        }
        try self.init(
            study: root["study"]?.string, format: root["format"]?.string,
            views: root.items("views"))
    }

    /// Compiles the views, or the default ones for the study's types.
    func tables(for study: Study) throws -> [Table] {
        guard !views.isEmpty else {
            return try DefaultViews.all.map { try Self.table(JSONDocument(parsing: $0).root) }
                .filter { study.covers(type: $0.view.resourceType) }
        }
        var names = Set<String>()
        return try views.enumerated().map { place, json in
            let table: Table
            do { table = try Self.table(json) } catch let error as ViewError {
                throw NodeError(.unprocessable, "view \(place + 1) is invalid: \(error)")
            }
            try Self.require(type: table.view.resourceType, in: study)
            // Some file systems ignore case.
            guard names.insert(table.name.lowercased()).inserted else {
                throw NodeError(
                    .unprocessable, "two views are named \(table.name)",
                    hint: "give each view a name of its own")
            }
            return table
        }
    }

    /// Refuses a type that the study may not use, or that cannot be de-identified.
    static func require(type: String, in study: Study) throws {
        guard Deidentifier.types.contains(type) else {
            throw NodeError(
                .unprocessable, "\(type.prefix(nameBytesMax)) records cannot be de-identified",
                hint: "an extract can have " + Deidentifier.types.joined(separator: ", "))
        }
        try study.requireCovers([type])
    }

    private static func table(_ json: JSONView) throws -> Table {
        let view = try ViewDefinition(json)
        let name = json["name"]?.string ?? view.resourceType.lowercased()
        guard isName(name) else {
            throw NodeError(
                .unprocessable, "the name of a \(view.resourceType) view is not valid",
                hint: "use up to \(nameBytesMax) letters, digits, hyphens and underscores")
        }
        return Table(name: name, view: view)
    }

    /// Whether it is safe as a file's name.
    static func isName(_ name: some StringProtocol) -> Bool {
        (1...nameBytesMax).contains(name.count) && name.first != "-"
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_-".contains($0)) }
    }
}
