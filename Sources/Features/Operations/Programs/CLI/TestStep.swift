import CairnKit

/// One element of a program's `tests.json`. See docs/guides/programs.md.
struct TestStep {
    private(set) var method = ""
    private(set) var isQuery = false
    private(set) var input: [UInt8] = []
    /// An id is this byte, sixteen times.
    private(set) var member: UInt8 = 1
    private(set) var person: UInt8?
    private(set) var roles = [Role.administrator.rawValue]
    private(set) var timeMs: UInt64?

    private(set) var output: [UInt8]?
    private(set) var refused: String?
    private(set) var events: [String]?
    private(set) var state: [(key: [UInt8], value: [UInt8])] = []

    private struct Problem: Error {
        let text: String
    }

    static func all(in file: [UInt8], path: String) throws -> [TestStep] {
        func failure(_ text: String) -> CommandFailure {
            .usage("\(path): \(text)", hint: "docs/guides/programs.md lists the fields of a step")
        }
        let root: JSONView
        do { root = try JSONDocument(input: file).root } catch { throw failure(error.description) }
        guard root.kind == .array, root.first != nil else {
            throw failure("expected an array of at least one step")
        }
        return try zip(1..., root.elements).map { number, element in
            do { return try TestStep(element) } catch let problem as Problem {
                throw failure("step \(number) \(problem.text)")
            }
        }
    }

    /// A misspelt field is an error, or its expectation would pass unchecked.
    private init(_ step: JSONView) throws {
        guard (step["call"] == nil) != (step["query"] == nil) else {
            throw Problem(text: "needs either call or query")
        }
        for (key, value) in step.members {
            let name = key.string ?? ""
            func need<Value>(_ found: Value?, _ kind: String) throws -> Value {
                guard let found else { throw Problem(text: "needs \(kind) for \(name)") }
                return found
            }
            func bytes(_ view: JSONView) throws -> [UInt8] {
                let text = view.string.map { Array($0.utf8) }
                return try need(
                    text ?? view["hex"]?.string.flatMap { Hex.decode($0.lowercased()) },
                    #"a string or {"hex": "…"}"#)
            }
            func id() throws -> UInt8 {
                try need(value.numberText.flatMap { UInt8($0) }, "a number from 0 to 255")
            }
            func names() throws -> [String] {
                try value.elementsOrSelf.map { try need($0.string, "an array of strings") }
            }
            switch name {
            case "call", "query":
                method = try need(value.string, "a string")
                isQuery = name == "query"
            case "input": input = try bytes(value)
            case "member": member = try id()
            case "person": person = try id()
            case "roles": roles = try names()
            case "timeMs":
                timeMs = try need(value.integer.flatMap { UInt64(exactly: $0) }, "a whole number")
            case "output": output = try bytes(value)
            case "refused": refused = try need(value.string, "a string")
            case "events": events = try names()
            case "state":
                state = try need(value.kind == .object ? value.members : nil, "an object")
                    .map { (try bytes($0.key), try bytes($0.value)) }
            default: throw Problem(text: "has the unknown field \"\(name)\"")
            }
        }
    }
}
