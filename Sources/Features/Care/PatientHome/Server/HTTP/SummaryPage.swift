import ConsoleKit
import FHIROperations
import HTTPKit
import Hummingbird
import Localization
import Portal

extension HomeHandler {
    /// GET /patients/{id}/summary: the entries of `$summary`, to print.
    func summaryPage() async throws -> Response {
        let account = try await patient().account
        let sections = try await FHIROperationsFeature.summaryText(context)
        let gaps = try await gaps(account, hasUnread: false)
        return await page(localized("Health summary"), of: account, gaps: gaps, isPrinted: true) {
            html in
            html.paragraph(
                localized(
                    """
                    Made from the records on \(Local.minute(nowMs)), and not checked by a \
                    clinician. A result without a flag may still be abnormal.
                    """
                ), style: "quiet")
            html.element("p", [("class", "buttons")]) { html in
                html.element(
                    "button", [("type", "button"), ("class", "first"), ("id", "print")],
                    localized("Print"))
                html.linkButton(localized("Download the whole record"), account.path + "/download")
            }
            for (place, section) in sections.enumerated() {
                let items = section.rows.map { cells in
                    WorkItem(
                        Local.isolated(cells[0]), path: nil,
                        detail: Local.joined(
                            cells.dropFirst().filter { !$0.isEmpty }, separator: " · "))
                }
                html.section(
                    localized(key: section.title), id: "summary-\(place)", listing: items,
                    empty: localized("No information. That does not mean that there are none."))
            }
            html.script("print.js")
        }
    }
}
