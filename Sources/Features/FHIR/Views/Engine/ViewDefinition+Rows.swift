package import CairnKit

/// One cell of a table. An element keeps its FHIR type, and a decimal its digits.
package enum ViewCell: Sendable {
    case null
    case value(FHIRPathValue)
    /// Of a column with `collection: true`.
    case collection([FHIRPathValue])
}

extension ViewDefinition {
    /// The rows of one resource, each with a cell for each of `columns`. A resource of another type
    /// has none.
    ///
    /// - Parameters:
    ///   - keys: resolves `urn:` references within the resource's Bundle.
    ///   - options: its `stepsMax` bounds all paths together.
    package func rows(
        of resource: JSONView, keys: ViewKeys = ViewKeys(),
        options: FHIRPathOptions = FHIRPathOptions()
    ) throws(ViewError) -> [[ViewCell]] {
        guard let node = FHIRPathNode(resource: resource), node.typeName == resourceType else {
            return []
        }
        var options = options
        options.usesLenientTypes = true
        var builder = RowBuilder(
            evaluator: ViewPathEvaluator(resource: node, keys: keys, options: options))
        let focus = RowBuilder.Focus(item: .node(node), index: 0)
        for filter in filters where try !builder.holds(filter, at: focus) { return [] }
        var rows: [[ViewCell]] = [[]]
        rows[0].reserveCapacity(columns.count)
        try builder.extend(&rows, byPartsOf: root, at: focus)
        return rows
    }
}

/// The specification's processing algorithm: rows grow from left to right, by Cartesian products.
private struct RowBuilder {
    typealias Rows = [[ViewCell]]
    typealias Select = ViewDefinition.Select

    struct Focus {
        let item: FHIRPathValue
        /// `%rowIndex`.
        let index: Int
    }

    let evaluator: ViewPathEvaluator
    var cells = 0

    func holds(_ filter: ViewDefinition.Path, at focus: Focus) throws(ViewError) -> Bool {
        let values = try values(filter, at: focus)
        guard let first = values.first else { return false }
        guard values.count == 1, case .boolean(let result) = first.node?.systemValue ?? first else {
            let found = values.count == 1 ? first.typeName : "\(values.count) values"
            throw ViewError(filter.element, "expected one Boolean, but found \(found)")
        }
        return result
    }

    /// Joins the rows with a select's columns, nested selects and union, at one item.
    mutating func extend(
        _ rows: inout Rows, byPartsOf select: Select, at focus: Focus
    ) throws(ViewError) {
        try count(rows.count * select.columns.count)
        for column in select.columns {
            let cell = try cell(column, at: focus)
            for index in rows.indices { rows[index].append(cell) }
        }
        for nested in select.selects {
            if nested.iteration == nil {
                try extend(&rows, byPartsOf: nested, at: focus)
            } else {
                try multiply(&rows, by: self.rows(of: nested, at: focus))
            }
        }
        guard !select.unionAll.isEmpty else { return }
        var union = Rows()
        for branch in select.unionAll { union += try self.rows(of: branch, at: focus) }
        try multiply(&rows, by: union)
    }

    private mutating func rows(of select: Select, at focus: Focus) throws(ViewError) -> Rows {
        var items: [FHIRPathValue] = []
        switch select.iteration {
        case nil: items = [focus.item]
        case .forEach(let path): items = try evaluate(path, at: focus)
        case .repeat(let paths): try descend(paths, from: focus, depth: 0, into: &items)
        case .forEachOrNull(let path):
            items = try evaluate(path, at: focus)
            if items.isEmpty {
                return [select.allColumns.map { $0.isRowIndex ? .value(.integer(0)) : .null }]
            }
        }
        var result = Rows()
        for (index, item) in items.enumerated() {
            try count(1)
            var rows: Rows = [[]]
            rows[0].reserveCapacity(select.columns.count)
            let inner = select.iteration == nil ? focus : Focus(item: item, index: index)
            try extend(&rows, byPartsOf: select, at: inner)
            result += rows
        }
        return result
    }

    /// Collects depth first, each item before those below it.
    private func descend(
        _ paths: [ViewDefinition.Path], from focus: Focus, depth: Int,
        into items: inout [FHIRPathValue]
    ) throws(ViewError) {
        for path in paths {
            for item in try evaluate(path, at: focus) {
                guard depth < ViewLimits.repeatDepthMax else {
                    throw ViewError(
                        path.element, "the repeat does not end; expected a path to child elements")
                }
                items.append(item)
                let below = Focus(item: item, index: focus.index)
                try descend(paths, from: below, depth: depth + 1, into: &items)
            }
        }
    }

    private mutating func multiply(_ rows: inout Rows, by parts: Rows) throws(ViewError) {
        let width = parts.first?.count ?? 0
        if parts.count == 1 {
            try count(rows.count * width)
            for index in rows.indices { rows[index] += parts[0] }
        } else {
            try count(rows.count * parts.count * (1 + width + (rows.first?.count ?? 0)))
            rows = rows.flatMap { row in parts.map { row + $0 } }
        }
    }

    private mutating func count(_ more: Int) throws(ViewError) {
        cells += more
        guard cells <= ViewLimits.cellsMax else {
            throw ViewError(
                "select",
                "one resource gives more than \(ViewLimits.cellsMax) cells; "
                    + "use fewer forEach side by side")
        }
    }

    private func cell(_ column: ViewDefinition.Column, at focus: Focus) throws(ViewError)
        -> ViewCell
    {
        let values = try values(column.path, at: focus)
        if column.isCollection { return .collection(values) }
        guard values.count <= 1 else {
            throw ViewError(
                column.path.element,
                "the column \(column.name) has \(values.count) values; "
                    + "use first(), forEach or \"collection\": true")
        }
        return values.first.map(ViewCell.value) ?? .null
    }

    /// Without the primitives that have only extensions.
    private func values(_ path: ViewDefinition.Path, at focus: Focus) throws(ViewError)
        -> [FHIRPathValue]
    {
        func isAbsent(_ item: FHIRPathValue) -> Bool { item.node.map { $0.json == nil } ?? false }
        let items = try evaluate(path, at: focus)
        return items.contains(where: isAbsent) ? items.filter { !isAbsent($0) } : items
    }

    private func evaluate(_ path: ViewDefinition.Path, at focus: Focus) throws(ViewError)
        -> [FHIRPathValue]
    {
        do {
            return try evaluator.evaluate(path.expression, on: focus.item, rowIndex: focus.index)
        } catch {
            throw ViewError(path.element, "\(error)")
        }
    }
}
