import CairnKit
import ClinicalDocumentsParser

extension HTML {
    /// Writes narrative. Its text is escaped, and no name or attribute comes from the document.
    ///
    /// - Parameter files: the path of each wrapped file, by its ID.
    mutating func narrative(_ nodes: [NarrativeNode], files: [String: String]) {
        for node in nodes {
            switch node {
            case .text(let words): text(words)
            case .media(let id):
                if let path = files[id] {
                    element("a", [("href", path)], localized("Open attachment"))
                }
                text(files[id] == nil ? "[Image not shown] " : " ")
            case .element(.lineBreak, _): void("br", [])
            case .element(.table, let rows):
                element("div", [("class", "scrolls"), ("tabindex", "0")]) {
                    $0.element("table") { $0.narrative(rows, files: files) }
                }
            case .element(let tag, let content):
                element(tag.name, tag.attributes) { $0.narrative(content, files: files) }
            }
        }
    }
}

extension NarrativeNode.Tag {
    fileprivate var name: StaticString {
        switch self {
        case .paragraph: "p"
        case .block: "div"
        case .lineBreak: "br"
        case .heading: "h4"
        case .preformatted: "pre"
        case .footnote: "small"
        case .bold: "b"
        case .italic: "i"
        case .underline: "u"
        case .deleted: "del"
        case .lowered: "sub"
        case .raised: "sup"
        case .list: "ul"
        case .orderedList: "ol"
        case .item: "li"
        case .table: "table"
        case .caption: "caption"
        case .tableHead: "thead"
        case .tableBody: "tbody"
        case .tableFoot: "tfoot"
        case .row: "tr"
        case .cell(let isHeader, _, _): isHeader ? "th" : "td"
        }
    }

    fileprivate var attributes: [HTML.Attribute] {
        guard case .cell(_, let columns, let rows) = self, columns * rows > 1 else { return [] }
        return [("colspan", "\(columns)"), ("rowspan", "\(rows)")]
    }
}
