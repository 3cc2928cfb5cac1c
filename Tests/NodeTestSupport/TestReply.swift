import FHIR
import FHIRAPI
import Foundation
import NIOHTTP1
import Testing

/// What a node answered to a `TestPerson`.
struct TestReply: Sendable {
    let status: Int
    let headers: HTTPHeaders
    let bytes: [UInt8]

    var text: String { String(decoding: bytes, as: UTF8.self) }
    var json: JSONView { get throws { try JSONDocument(parsing: bytes).root } }
    var location: String? { header("location") }

    func header(_ name: String) -> String? { headers.first(name: name) }

    /// Whether it has all of some texts.
    func shows(_ parts: String...) -> Bool {
        let text = text
        return parts.allSatisfy { text.contains($0) }
    }

    /// The value of an input.
    func value(_ name: String) throws -> String {
        try #require(TestReply.inputs(in: text).first { $0.0 == name }?.1, "\(name): \(text)")
    }

    /// Whether every form that posts has the token of what its page saw.
    var formsSayWhatTheySaw: Bool {
        text.components(separatedBy: #" method="post""#).dropFirst().allSatisfy { rest in
            let inputs = TestReply.inputs(in: rest.components(separatedBy: "</form>")[0])
            return inputs.contains { $0.0 == "form-seen" && !$0.1.isEmpty }
        }
    }

    /// The names and values of the inputs that have both.
    static func inputs(in html: String) -> [(String, String)] {
        html.components(separatedBy: "<input").dropFirst().compactMap { rest in
            let input = String(rest.prefix { $0 != ">" })
            return attribute("name", in: input).flatMap { name in
                attribute("value", in: input).map { (name, $0) }
            }
        }
    }

    /// The first attribute of that name, unescaped.
    static func attribute(_ name: String, in html: String) -> String? {
        guard let start = html.range(of: #" \#(name)=""#)?.upperBound else { return nil }
        let entities = [
            ("&quot;", "\""), ("&#39;", "'"), ("&lt;", "<"), ("&gt;", ">"), ("&amp;", "&"),
        ]
        return entities.reduce(String(html[start...].prefix { $0 != "\"" })) {
            $0.replacing($1.0, with: $1.1)
        }
    }
}

extension JSONView {
    /// The scalar at a dotted path, through the first element of each array.
    func at(_ path: String) -> String? {
        path.split(separator: ".").reduce(Optional(self)) { view, key in
            view?[String(key)]?.elementsOrSelf.first { _ in true }
        }?.scalarText
    }
}
