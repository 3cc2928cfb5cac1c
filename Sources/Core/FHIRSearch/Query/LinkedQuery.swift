package import FHIR

/// A search that also follows references to other resources, for who has both ends at hand.
package struct LinkedQuery: Sendable {
    /// A reference that can be followed: a search parameter that leads to one type.
    package struct Link: Sendable, Hashable {
        package let type: String
        package let parameter: String
        package let target: String

        package init(_ type: String, _ parameter: String, to target: String) {
            self.type = type
            self.parameter = parameter
            self.target = target
        }

        /// As `_include` has it.
        package var name: String { "\(type):\(parameter)" }
    }

    /// The orders that `_sort` can ask for.
    package enum Order: String, Sendable, CaseIterable {
        case id = "_id"
        case oldestFirst = "_lastUpdated"
        case newestFirst = "-_lastUpdated"
    }

    /// Most conditions on what is referred to: each looks at all of it.
    private static let chainedMax = 16

    /// What must hold of the resource itself.
    package let query: SearchQuery
    /// What must hold of one that it refers to, as in `practitioner.name`.
    package private(set) var chained: [(link: Link, criterion: SearchCriterion)] = []
    /// What comes along, as `_include` asks.
    package private(set) var included: [Link] = []
    /// `nil` where none was asked for.
    package private(set) var order: Order?

    /// Parse decoded parameters. Empty ones are ignored, unknown or malformed ones refused.
    ///
    /// - Parameter links: those that can be followed.
    package init(
        type: String, parameters: [(name: String, value: String)], links: [Link],
        base: ServerBase? = nil
    ) throws(SearchError) {
        let links = links.filter { $0.type == type }
        var rest: [(name: String, value: String)] = []
        for (name, value) in SearchQuery.withoutEmpty(parameters) {
            if name == "_include" {
                guard let link = links.first(where: { Self.names($0.name, $0, value) }) else {
                    let known = links.map(\.name).joined(separator: ", ")
                    throw SearchError(
                        .malformedValue, name,
                        known.isEmpty ? "\(type) supports no includes" : "expected one of \(known)")
                }
                if !included.contains(link) { included.append(link) }
            } else if name == "_sort" {
                guard order == nil else {
                    throw SearchError(.repeated, name, "may be given only once")
                }
                order = Order(rawValue: value)
                guard order != nil else {
                    let known = Order.allCases.map(\.rawValue).joined(separator: ", ")
                    throw SearchError(.malformedValue, name, "one of \(known)")
                }
            } else if let dot = name.firstIndex(of: ".") {
                let start = String(name[..<dot])
                guard let link = links.first(where: { Self.names($0.parameter, $0, start) }) else {
                    throw SearchError(.unknownParameter, name, "not supported for \(type)")
                }
                guard chained.count < Self.chainedMax else {
                    throw SearchError(
                        .tooMany, name, "more than \(Self.chainedMax) chained parameters")
                }
                var reader = CriterionReader(known: .standard, base: base)
                let criterion = try reader.criterion(
                    type: link.target, name: String(name[name.index(after: dot)...]), value: value)
                chained.append((link, criterion))
            } else {
                rest.append((name, value))
            }
        }
        query = try SearchQuery(type: type, parameters: rest, base: base)
    }

    /// Whether a text is a link's name, with the target's type behind it or without.
    private static func names(_ name: String, _ link: Link, _ text: String) -> Bool {
        text == name || text == "\(name):\(link.target)"
    }
}
