import CairnKit
import Foundation
import Testing

@testable import NodeTestSupport

/// A form in somebody's browser, which sends back all its controls.
struct OpenForm {
    private let user: TestPerson
    private let action: String
    private(set) var fields = [(name: String, value: String)]()
    /// The checkboxes and radio buttons that are not ticked.
    private(set) var unticked = [(name: String, value: String)]()

    /// The page's first form whose action contains `path`.
    init(_ path: String, in page: TestReply, of user: TestPerson) throws {
        let forms = page.text.pieces(from: "<form", to: "</form>")
        let found = forms.first { TestReply.attribute("action", in: $0)?.contains(path) == true }
        let form = try #require(found, "no form for \(path): \(page.text.withoutTags)")
        self.user = user
        action = TestReply.attribute("action", in: form) ?? path
        for input in form.pieces(from: "<input", to: ">") {
            guard let name = TestReply.attribute("name", in: input) else { continue }
            let moment = TestReply.attribute("data-moment", in: input)
            let value = moment ?? TestReply.attribute("value", in: input) ?? ""
            let control = (name: name, value: value)
            let type = TestReply.attribute("type", in: input)
            if type == "checkbox" || type == "radio", !input.contains(" checked=") {
                unticked.append(control)
            } else {
                fields.append(control)
            }
        }
        for select in form.pieces(from: "<select", to: "</select>") {
            let options = select.pieces(from: "<option", to: ">")
            let chosen = options.first { $0.hasSuffix(#"selected="""#) } ?? options.first ?? ""
            self[TestReply.attribute("name", in: select) ?? ""] =
                TestReply.attribute("value", in: chosen) ?? ""
        }
        for area in form.pieces(from: "<textarea", to: "</textarea>") {
            self[TestReply.attribute("name", in: area) ?? ""] =
                area.components(separatedBy: ">").last ?? ""
        }
    }

    subscript(name: String) -> String {
        get { fields.first { $0.name == name }?.value ?? "" }
        set { fields = fields.filter { $0.name != name } + [(name: name, value: newValue)] }
    }

    /// The form as it came back in a reply.
    func returned(in reply: TestReply) throws -> OpenForm {
        try OpenForm(action, in: reply, of: user)
    }

    /// Ticks what asks for a confirmation, and gives a reason for any override.
    mutating func confirm() {
        for box in unticked where box.name.hasSuffix("confirmed") || box.name.hasSuffix("checked") {
            self[box.name] = box.value
        }
        for field in fields where field.name.hasSuffix("override") { self[field.name] = "Weighed" }
    }

    /// A time that was left at "now" is the node's.
    func send() async throws -> TestReply {
        let now = "\(Instant.format(Int64(user.member.clock.now())).prefix(19))+00:00"
        return try await user.post(
            action, fields: fields.map { ($0.name, $0.value == "now" ? now : $0.value) })
    }
}

extension String {
    /// What stands between each `start` and the next `end`.
    func pieces(from start: String, to end: String) -> [String] {
        components(separatedBy: start).dropFirst().map { $0.components(separatedBy: end)[0] }
    }

    /// The text of some markup, with a space for each tag.
    var withoutTags: String {
        components(separatedBy: "<").compactMap { $0.components(separatedBy: ">").last }
            .filter { !$0.isEmpty }.joined(separator: " ")
    }
}
