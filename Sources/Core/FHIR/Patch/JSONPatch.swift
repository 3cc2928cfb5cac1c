/// A JSON Patch (RFC 6902) with its JSON Pointers (RFC 6901). Every value that it does not replace
/// keeps its bytes, so decimals keep their digits.
package struct JSONPatch: Sendable {
    /// The media type of a patch document.
    package static let mediaType = "application/json-patch+json"
    /// Most operations of one patch: each may shift all elements of an array.
    package static let operationsMax = 1_000
    /// Most bytes that one patch may copy, move and compare: repeated copies double a document.
    package static let workBytesMax = 32 << 20

    /// The reference tokens of a pointer, unescaped.
    private typealias Pointer = [[UInt8]]

    private enum Operation {
        case add(Pointer, JSONView)
        case remove(Pointer)
        case replace(Pointer, JSONView)
        case move(Pointer, from: Pointer)
        case copy(Pointer, from: Pointer)
        case test(Pointer, JSONView)
    }

    private let operations: [Operation]

    /// Reads a patch document.
    ///
    /// - Throws: an issue of type `structure` for a malformed one, `too-costly` for a long one.
    package init(_ document: JSONView) throws(Issue) {
        guard document.kind == .array else {
            throw Issue(.structure, "a JSON Patch must be an array of operations")
        }
        var operations: [Operation] = []
        for view in document.elements {
            guard operations.count < Self.operationsMax else {
                throw Issue(
                    .tooCostly, "a JSON Patch may have at most \(Self.operationsMax) operations")
            }
            do throws(Issue) {
                operations.append(try Self.operation(view))
            } catch {
                throw Self.placed(error, at: operations.count)
            }
        }
        self.operations = operations
    }

    /// The patched document.
    ///
    /// - Parameter dropsEmptied: leaves out members that the patch emptied, as FHIR's JSON has no
    ///   empty arrays or objects.
    /// - Throws: an issue that names the first operation that fails, and never a value.
    package func apply(to document: JSONView, dropsEmptied: Bool = false) throws(Issue) -> [UInt8] {
        var target = Target(root: EditableJSON(document))
        for (index, operation) in operations.enumerated() {
            do throws(Issue) {
                try target.apply(operation)
            } catch {
                throw Self.placed(error, at: index)
            }
        }
        return target.root.bytes(dropsEmptied: dropsEmptied)
    }

    private static func placed(_ issue: Issue, at index: Int) -> Issue {
        Issue(issue.code, "JSON Patch operation \(index): \(issue.diagnostics)")
    }

    private static func operation(_ view: JSONView) throws(Issue) -> Operation {
        func value() throws(Issue) -> JSONView {
            guard let value = view["value"] else { throw Issue(.structure, "value is missing") }
            return value
        }
        let path = try pointer("path", of: view)
        switch view["op"]?.string {
        case "add": return .add(path, try value())
        case "remove": return .remove(path)
        case "replace": return .replace(path, try value())
        case "move": return .move(path, from: try pointer("from", of: view))
        case "copy": return .copy(path, from: try pointer("from", of: view))
        case "test": return .test(path, try value())
        default:
            throw Issue(.structure, "op must be one of add, remove, replace, move, copy, test")
        }
    }

    private static func pointer(_ name: String, of operation: JSONView) throws(Issue) -> Pointer {
        let malformed = Issue(.structure, "\(name) must be a JSON Pointer, such as /name/0/family")
        guard let view = operation[name], view.kind == .string else { throw malformed }
        var tokens: Pointer = []
        var rest = view.utf8
        while var byte = rest.popFirst() {
            if byte == UInt8(ascii: "/") {
                guard tokens.count < JSONLimits.depthMax else {
                    throw Issue(.tooCostly, "\(name) has more than \(JSONLimits.depthMax) levels")
                }
                tokens.append([])
                continue
            }
            if byte == UInt8(ascii: "~") {
                switch rest.popFirst() {
                case UInt8(ascii: "0"): break
                case UInt8(ascii: "1"): byte = UInt8(ascii: "/")
                default: throw malformed
                }
            }
            guard !tokens.isEmpty else { throw malformed }
            tokens[tokens.count - 1].append(byte)
        }
        return tokens
    }

    /// The document while it is patched.
    private struct Target {
        var root: EditableJSON
        var workBytes = 0

        private static let absent = Issue(.processing, "the location does not exist")

        mutating func apply(_ operation: Operation) throws(Issue) {
            switch operation {
            case .add(let path, let value): try add(value, at: path)
            case .remove(let path): try remove(path)
            case .replace(let path, let value): try find(path[...]).become(value)
            case .copy(let path, let from): try add(try snapshot(from), at: path)
            case .move(let path, let from):
                let value = try snapshot(from)
                guard path != from else { return }
                guard !path.starts(with: from) else {
                    throw Issue(.processing, "a value cannot be moved into itself")
                }
                try remove(from)
                try add(value, at: path)
            case .test(let path, let value):
                guard try snapshot(path).hasValue(of: value) else {
                    throw Issue(.processing, "the test failed")
                }
            }
        }

        private func find(_ path: ArraySlice<[UInt8]>) throws(Issue) -> EditableJSON {
            var node = root
            for token in path {
                guard let child = node.child(token) else { throw Self.absent }
                node = child
            }
            return node
        }

        private func add(_ value: JSONView, at path: Pointer) throws(Issue) {
            guard let last = path.last else { return root.become(value) }
            guard try find(path.dropLast()).add(EditableJSON(value), at: last) else {
                throw Self.absent
            }
        }

        private func remove(_ path: Pointer) throws(Issue) {
            guard let last = path.last else {
                throw Issue(.processing, "the whole document cannot be removed")
            }
            guard try find(path.dropLast()).remove(last) else { throw Self.absent }
        }

        /// The value at a location as it is now. Parsing it again bounds its depth.
        private mutating func snapshot(_ path: Pointer) throws(Issue) -> JSONView {
            let bytes = try find(path[...]).bytes(dropsEmptied: false)
            workBytes += bytes.count
            guard workBytes <= JSONPatch.workBytesMax,
                let document = try? JSONDocument(parsing: bytes)
            else {
                throw Issue(
                    .tooCostly,
                    "a patch may copy, move and test at most \(JSONPatch.workBytesMax >> 20) MiB, "
                        + "nested at most \(JSONLimits.depthMax) levels deep")
            }
            return document.root
        }
    }
}
