import FHIRXML

/// Narrative reduced to an allow-list: text, lists, tables and emphasis. It has no links, images,
/// styles or scripts.
package enum NarrativeNode: Sendable {
    case text(String)
    /// The place of a `WrappedFile`.
    case media(id: String)
    case element(Tag, [NarrativeNode])

    /// The markup that is kept.
    package enum Tag: Sendable, Equatable {
        case paragraph, block, lineBreak, heading, preformatted, footnote
        case bold, italic, underline, deleted, lowered, raised
        case list, orderedList, item
        case table, caption, tableHead, tableBody, tableFoot, row
        case cell(isHeader: Bool, columns: Int, rows: Int)
    }

    /// By the names of CDA's narrative block and of XHTML.
    private static let tags: [String: Tag] = [
        "paragraph": .paragraph, "p": .paragraph, "div": .block, "blockquote": .block, "dd": .block,
        "br": .lineBreak, "hr": .lineBreak, "pre": .preformatted, "footnote": .footnote,
        "h1": .heading, "h2": .heading, "h3": .heading, "h4": .heading, "h5": .heading,
        "h6": .heading, "dt": .heading, "b": .bold, "strong": .bold, "i": .italic, "em": .italic,
        "u": .underline, "del": .deleted, "s": .deleted, "strike": .deleted, "sub": .lowered,
        "sup": .raised, "list": .list, "ul": .list, "ol": .orderedList, "item": .item, "li": .item,
        "table": .table, "thead": .tableHead, "tbody": .tableBody, "tfoot": .tableFoot, "tr": .row,
    ]
    private static let styles: [Substring: Tag] = [
        "Bold": .bold, "Italics": .italic, "Emphasis": .italic, "Underline": .underline,
    ]
    /// Wider or higher than any table that people read.
    private static let spanMax = 100

    /// The content of a CDA section's `text`, or of an XHTML `div`.
    static func content(of node: XMLTree) -> [NarrativeNode] {
        node.content.flatMap { part -> [NarrativeNode] in
            switch part {
            case .text(let text): [.text(text)]
            case .element(let child): nodes(child, in: node.name)
            }
        }
    }

    /// XHTML that is not well-formed is shown as its source.
    static func content(ofXHTML div: String) -> [NarrativeNode] {
        (try? XMLTree(document: Array(div.utf8))).map(content) ?? [.text(div)]
    }

    /// An element that is not on the list leaves its content.
    private static func nodes(_ node: XMLTree, in parent: String) -> [NarrativeNode] {
        func span(_ name: String) -> Int {
            min(max(node.attributes[name].flatMap { Int($0) } ?? 1, 1), spanMax)
        }
        var tag = tags[node.name]
        var inner = content(of: node)
        switch node.name {
        case "script", "style": return []
        case "renderMultiMedia" where node.attribute("referencedObject") != nil:
            let ids = node.attribute("referencedObject")?.split(separator: " ") ?? []
            return ids.map { .media(id: String($0)) } + inner
        case "img", "renderMultiMedia": return [.text("[Image not shown] ")] + inner
        case "caption": tag = parent == "table" ? .caption : .heading
        case "list" where node.attributes["listType"] == "ordered": tag = .orderedList
        case "td", "th":
            tag = .cell(
                isHeader: node.name == "th", columns: span("colspan"), rows: span("rowspan"))
        default: break
        }
        if ["content", "paragraph", "item", "td"].contains(node.name) {
            let codes = Set((node.attributes["styleCode"] ?? "").split(separator: " "))
            for style in codes.sorted().compactMap({ styles[$0] }) {
                inner = [.element(style, inner)]
            }
        }
        if node.attributes["revised"] == "delete" { inner = [.element(.deleted, inner)] }
        return tag.map { [.element($0, inner)] } ?? inner
    }
}
