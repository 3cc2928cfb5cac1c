import FHIRAPI
package import HTTPKit
import Localization
import NodeSupport

/// The part of a list that one page shows.
package struct ListPage: Sendable {
    /// The query parameter with the page's number, which starts at 1.
    fileprivate let parameter: String
    fileprivate let number: Int
    fileprivate let places: Range<Int>
    /// The length of the whole list, or of its beginning if it was not counted.
    package let total: Int
    fileprivate var isCounted = true

    /// Whether a later page has more.
    package var hasNext: Bool { places.upperBound < total }

    /// Each row is an audited read, and this many are opened while somebody waits.
    package static let rowsMax = 50
}

/// One page of a list of things to do.
package struct WorkPage: Sendable {
    package var items: [WorkItem]
    fileprivate let page: ListPage
    fileprivate let path: String

    /// Whether no page has anything to show.
    package var isEmpty: Bool { items.isEmpty && page.places.count == page.total }
}

extension RouteHandler {
    private static var pagePrefix: String { "page-" }

    /// Throws if the request has query parameters other than those of `workPage`.
    package func requireOnlyPages() throws {
        let names = try call.parameters().map(\.name)
        try parameters.requireOnly(Set(names.filter { $0.hasPrefix(Self.pagePrefix) }))
    }

    /// The requested page of one of the lists at this address. Only its rows are made into lines.
    ///
    /// - Parameter list: its name among those lists.
    package func workPage<Row>(
        of all: [Row], _ list: String, size: Int = ListPage.rowsMax,
        line: (Row) async throws -> WorkItem?
    ) async throws -> WorkPage {
        try await workPage(listPage(of: all, Self.pagePrefix + list, size: size), line)
    }

    /// The same for a list of closed work, as `listPage(_:size:first:)` reads it.
    package func workPage<Row>(
        _ list: String, size: Int = ListPage.rowsMax, first: (Int) throws -> [Row],
        line: (Row) async throws -> WorkItem?
    ) async throws -> WorkPage {
        try await workPage(listPage(Self.pagePrefix + list, size: size, first: first), line)
    }

    private func workPage<Row>(
        _ part: (rows: [Row], page: ListPage), _ line: (Row) async throws -> WorkItem?
    ) async throws -> WorkPage {
        var items = [WorkItem]()
        for row in part.rows {
            if let item = try await line(row) { items.append(item) }
        }
        return WorkPage(items: items, page: part.page, path: call.path)
    }

    /// The page of a list that a query parameter asks for: the first by default, and the last if
    /// the list has become too short.
    package func listPage<Row>(
        of all: [Row], _ parameter: String = "page", size: Int = ListPage.rowsMax
    ) throws -> (rows: [Row], page: ListPage) {
        let number = min(try pageNumber(parameter), max(0, all.count - 1) / size + 1)
        let places = (number - 1) * size..<min(all.count, number * size)
        let page = ListPage(parameter: parameter, number: number, places: places, total: all.count)
        return (Array(all[places]), page)
    }

    /// The same for a list of closed work, which only grows. Only its last page has the total.
    ///
    /// - Parameter first: gives so many rows from the beginning, or all if there are fewer.
    package func listPage<Row>(
        _ parameter: String, size: Int = ListPage.rowsMax, first: (Int) throws -> [Row]
    ) throws -> (rows: [Row], page: ListPage) {
        let wanted = try rowsNeeded(for: parameter, size: size)
        var part = try listPage(of: first(wanted), parameter, size: size)
        part.page.isCounted = part.page.total < wanted
        return part
    }

    /// How many rows from a list's beginning fill the requested page, and show that more follow.
    package func rowsNeeded(for parameter: String, size: Int = ListPage.rowsMax) throws -> Int {
        min(try pageNumber(parameter), Int(Int32.max)) * size + 1
    }

    private func pageNumber(_ parameter: String) throws -> Int {
        guard let asked = Int(try parameters.value(parameter) ?? "1"), asked > 0 else {
            throw NodeError(.badRequest, "the parameter \(parameter) must be a page number from 1")
        }
        return asked
    }
}

extension HTML {
    /// A page of things to do, with its `pager`.
    package mutating func worklist(_ list: WorkPage, empty: String) {
        worklist(list.items, empty: empty)
        pager(list.page, at: list.path)
    }

    /// A section that is one page of things to do.
    ///
    /// - Parameter empty: shown if the list is empty. Without it, the section is then left out.
    package mutating func section(
        _ title: String, id: String, listing list: WorkPage, empty: String? = nil
    ) {
        guard !list.isEmpty || empty != nil else { return }
        section(title, id: id) { $0.worklist(list, empty: empty ?? "") }
    }

    /// The total of a list that has several pages, with links to the neighbouring ones.
    ///
    /// - Parameters:
    ///   - path: the list's address, with any other query parameters.
    ///   - search: the values of the form that the list answers, which are posted again.
    package mutating func pager(_ page: ListPage, at path: String, search: FormValues? = nil) {
        guard page.places.count < page.total else { return }
        let link = path + (path.contains("?") ? "&" : "?") + page.parameter + "="
        let first = page.places.lowerBound + 1
        let last = page.places.upperBound
        paragraph(
            page.isCounted
                ? localized("Showing \(first) to \(last) of \(page.total).")
                : localized("Showing \(first) to \(last)."), style: "quiet")
        func button(_ label: String, _ number: Int, _ html: inout HTML) {
            guard let search else { return html.linkButton(label, link + "\(number)") }
            html.postButton(label, action: link + "\(number)", repeating: search)
        }
        // A paragraph cannot hold a form.
        element(search == nil ? "p" : "div", [("class", "buttons")]) { html in
            if first > 1 { button(localized("Previous page"), page.number - 1, &html) }
            if page.hasNext { button(localized("Next page"), page.number + 1, &html) }
        }
    }
}
