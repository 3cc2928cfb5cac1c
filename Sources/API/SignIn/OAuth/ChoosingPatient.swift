import ConsoleKit
import FHIR
import FHIRAPI
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import Localization
import NodeSupport
import RecordStore

/// The patient picker, for an application that needs a patient but was not launched from a
/// patient's page.
extension SignInHandler {
    /// The picker page for staff and guardians; `nil` if there is nothing to choose.
    func choosePatient() async throws -> Response? {
        let request = try applicationQuestion()
        let caller = try caller
        guard request.launch == nil, request.wantsPatient, caller.member == node.identity.member,
            caller.roles.contains(where: Permissions.authors.union([.guardian]).contains)
        else { return nil }
        let parameters = try call.parameters()
        let question = parameters.filter { $0.name != "q" }
        let words = FHIRParameters(parameters).value("q") ?? ""
        let matches = try await handlers.found(words, try reader)
        let found = matches.versions
        let link = question.map { "\($0.name)=\(SearchLinks.encoded($0.value))" }
            .joined(separator: "&")
        let page = await page(title: request.client.name, kind: "find")
        return Response.page(
            page.html { html in
                html.element("h1", localized("Choose a patient for \(request.client.name)"))
                html.element("form", [("action", "/oauth/request"), ("class", "stack")]) { html in
                    for (name, value) in question {
                        html.void("input", [("type", "hidden"), ("name", name), ("value", value)])
                    }
                    html.element("label") { html in
                        html.text(localized("Name, identifier or date of birth"))
                        html.void(
                            "input",
                            [
                                ("name", "q"), ("type", "search"), ("value", words),
                                ("maxlength", "100"),
                            ])
                    }
                    html.element("button", [("class", "plain")], localized("Find"))
                }
                FindPage.count(&html, words, matches)
                FindPage.list(&html, found, node.access, path: "/oauth/request?\(link)&launch=")
            })
    }
}
