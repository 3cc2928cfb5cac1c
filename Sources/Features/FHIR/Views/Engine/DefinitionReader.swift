import CairnKit

/// Compiles the parts of a ViewDefinition. `place` is an element's path with a trailing dot.
struct DefinitionReader {
    private typealias Select = ViewDefinition.Select

    private static let iterations = ["forEach", "forEachOrNull", "repeat"]
    private static let selectElements = ["column", "select", "unionAll"] + iterations
    /// They change no row. Any other element is refused: ignoring a misspelt one would.
    private static let remarks = ["id", "extension", "name", "description"]

    private var dialect = ViewDialect()
    /// The type of the items that paths start from, where it is known.
    private var inputType: String?

    /// Reads the view's constants.
    init(_ view: JSONView, resourceType: String) throws(ViewError) {
        inputType = resourceType
        for (constant, element) in try Self.items("constant", in: view, at: "") {
            let name = try Self.name(constant["name"], at: element + ".name")
            let values = constant.members.filter { $0.key.utf8.starts(with: "value".utf8) }
            guard values.count == 1, let type = values[0].key.string?.dropFirst("value".count)
            else { throw ViewError(element, "expected one value, such as valueString") }
            do {
                try dialect.define(
                    name, as: values[0].value,
                    typeName: type.prefix(1).lowercased() + type.dropFirst())
            } catch {
                throw ViewError(element, error.description)
            }
        }
    }

    func filters(_ view: JSONView) throws(ViewError) -> [ViewDefinition.Path] {
        try Self.items("where", in: view, at: "").map { item throws(ViewError) in
            try path(item.json["path"], at: item.element + ".path")
        }
    }

    func selects(
        _ name: String, in parent: JSONView, at place: String
    ) throws(ViewError) -> [ViewDefinition.Select] {
        try Self.items(name, in: parent, at: place).map { item throws(ViewError) in
            try select(item.json, at: item.element)
        }
    }

    private func select(_ json: JSONView, at element: String) throws(ViewError) -> Select {
        guard json.kind == .object else { throw ViewError(element, "expected an object") }
        for name in json.members.compactMap({ $0.key.string })
        where !name.hasPrefix("_") && !(Self.selectElements + Self.remarks).contains(name) {
            throw ViewError(
                element,
                "unknown element \(name.prefix(64)); expected "
                    + Self.selectElements.joined(separator: ", "))
        }
        let place = element + "."
        let iteration = try iteration(json, at: element)
        var inner = self
        switch iteration {
        case .forEach(let path), .forEachOrNull(let path):
            inner.inputType = path.expression.resultType
        case .repeat(let paths): inner.inputType = paths.first?.expression.resultType
        case nil: break
        }
        let select = Select(
            iteration: iteration,
            columns: try Self.items("column", in: json, at: place).map { item throws(ViewError) in
                try inner.column(item.json, at: item.element)
            },
            selects: try inner.selects("select", in: json, at: place),
            unionAll: try inner.selects("unionAll", in: json, at: place))
        let names = select.unionAll.map { $0.allColumns.map(\.name) }
        if let other = names.firstIndex(where: { $0 != names[0] }) {
            throw ViewError(
                "\(place)unionAll[\(other)]",
                "expected the columns of the first branch, in the same order")
        }
        return select
    }

    private func iteration(
        _ json: JSONView, at element: String
    ) throws(ViewError) -> Select.Iteration? {
        let named = Self.iterations.filter { json[$0] != nil }
        guard let name = named.first else { return nil }
        guard named.count == 1 else {
            throw ViewError(element, "expected only one of forEach, forEachOrNull and repeat")
        }
        guard name == "repeat" else {
            let path = try path(json[name], at: "\(element).\(name)")
            return name == "forEach" ? .forEach(path) : .forEachOrNull(path)
        }
        return .repeat(
            try Self.items(name, in: json, at: element + ".").map { item throws(ViewError) in
                try path(item.json, at: item.element)
            })
    }

    private func column(
        _ json: JSONView, at element: String
    ) throws(ViewError) -> ViewDefinition.Column {
        let path = try path(json["path"], at: element + ".path")
        guard json["collection"]?.kind ?? .boolean == .boolean else {
            throw ViewError(element + ".collection", "expected true or false")
        }
        return ViewDefinition.Column(
            // The specification's examples leave out a name that equals the path.
            name: try Self.name(json["name"] ?? json["path"], at: element + ".name"), path: path,
            isCollection: json["collection"]?.bool ?? false,
            isRowIndex: json["path"]?.string?.filter { !$0.isWhitespace } == "%rowIndex")
    }

    private func path(_ json: JSONView?, at element: String) throws(ViewError)
        -> ViewDefinition.Path
    {
        guard let text = json?.string else {
            throw ViewError(element, "expected a FHIRPath expression in a string")
        }
        do {
            return .init(
                expression: try ViewPath(text, dialect: dialect, inputType: inputType),
                element: element)
        } catch {
            throw ViewError(element, error.description)
        }
    }

    /// The specification's `sql-name`, which needs no quoting in SQL, CSV or JSON.
    private static func name(_ json: JSONView?, at element: String) throws(ViewError) -> String {
        guard let name = json?.string, name.first?.isLetter == true,
            name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") })
        else {
            throw ViewError(
                element, "expected a name: a letter, then letters, digits and underscores")
        }
        return name
    }

    private static func items(
        _ name: String, in parent: JSONView, at place: String
    ) throws(ViewError) -> [(json: JSONView, element: String)] {
        guard let list = parent[name] else { return [] }
        guard list.kind == .array else { throw ViewError(place + name, "expected an array") }
        return list.elements.enumerated().map { ($1, "\(place)\(name)[\($0)]") }
    }
}
