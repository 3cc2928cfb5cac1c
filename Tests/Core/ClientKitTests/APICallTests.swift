@testable import CLIKit
import ClientKit
import NodeSupport
import Testing

@Suite struct APICallTests {
    private struct Note: Codable, Equatable {
        var text: String
    }

    @Test func argumentsAndQueryAreEncoded() throws {
        let route = Route<NoBody, Note>(.get, "/api/v1/{kind}/notes/{rest...}")
        let call = try route.call("a/b?", "c d/e", query: ["x": "1&y=2", "none": nil, "z": ""])
        #expect(call.request.target == "/api/v1/a%2Fb%3F/notes/c%20d/e?x=1%26y%3D2&z=")
        #expect(call.request.method == .get && call.request.headers.isEmpty)
        #expect(throws: CommandFailure.self) { try route.call("a") }
    }

    @Test func theBodyIsJSON() throws {
        let request = try Route<Note, NoBody>(.post, "/notes")
            .call(body: Note(text: "a/b"), idempotencyKey: "k").request
        #expect(request.headers.map(\.value) == ["application/json", "k"])
        guard case .bytes(let bytes, _) = request.body else {
            Issue.record("the request has no body")
            return
        }
        #expect(String(decoding: bytes, as: UTF8.self) == #"{"text":"a/b"}"#)
    }

    @Test func answersAreDecodedOrRefused() throws {
        let call = try Route<NoBody, Note>(.get, "/note").call()
        #expect(try call.decode(Array(#"{"text":"a","more":1}"#.utf8)) == Note(text: "a"))
        #expect(throws: ClientError.self) { try call.decode(Array("{}".utf8)) }
        _ = try Route<NoBody, NoBody>(.delete, "/note").call().decode([])
    }
}

@Suite struct TextTableTests {
    @Test func columnsAreMeasuredAfterEscaping() {
        #expect(
            TextTable.lines([["name", "n"], ["\u{1b}", "10"], ["a"]], figuresFrom: 1)
                == ["name     n", #"\u{1b}  10"#, "a"])
    }

    @Test func linesDoNotEndInPadding() {
        #expect(
            TextTable.lines([["a", "b"], ["c", "de"]], widthsMin: [3]) == ["a    b", "c    de"])
        #expect(TextTable.lines([]).isEmpty)
    }
}
