package import FHIR

/// FHIRPath Patch (http://hl7.org/fhir/R4/fhirpatch.html).
package enum FHIRPathPatch {
    /// Most operations in one patch.
    package static let operationsMax = 1000
    /// Each change rewrites the resource; this bounds the sum of those sizes.
    package static let rewrittenBytesMax = 128 << 20

    /// The resource after the operations of a Parameters resource. The caller validates it.
    ///
    /// Throws an `Issue`: `structure` or `invalid` for a malformed patch, `processing` for one that
    /// does not apply to this resource, `tooCostly` beyond a limit.
    package static func apply(_ parameters: JSONView, to resource: JSONView) throws -> [UInt8] {
        guard let patch = FHIRPathNode(resource: parameters), patch.type.name == "Parameters" else {
            throw Issue(.structure, "a FHIRPath Patch must be a Parameters resource")
        }
        let operations = patch.children("parameter")
        guard operations.count <= operationsMax else {
            throw Issue(.tooCostly, "the patch has more than \(operationsMax) operations")
        }
        var editor = try PatchEditor(resource)
        for operation in operations {
            do {
                try editor.apply(operation)
            } catch let error as FHIRPathError {
                let code: Issue.Code =
                    error.kind == .limit
                    ? .tooCostly : error.kind == .evaluation ? .processing : .invalid
                throw Issue(code, at: operation.location, "invalid path: \(error)")
            } catch var issue as Issue {
                issue.expression = operation.location
                throw issue
            }
        }
        return try editor.finish()
    }
}

/// A resource while it is being patched.
private struct PatchEditor {
    private var root: FHIRPathNode
    private let evaluator: Evaluator
    private var rewrittenBytes = 0
    private var hasDeleted = false

    init(_ resource: JSONView) throws {
        root = try Self.node(resource)
        var options = FHIRPathOptions()
        options.usesLenientTypes = true
        options.allowsRegularExpressions = false
        evaluator = Evaluator(options: options)
    }

    mutating func apply(_ operation: FHIRPathNode) throws {
        guard operation.json?["name"]?.string == "operation" else {
            throw Issue(.invalid, "expected a parameter named operation")
        }
        let path = try Parser.parse(operation.text("path"))
        switch try operation.text("type") {
        case "add":
            let owner = try target(path)
            let value = try ElementValue(
                part: operation.part("value"), name: operation.text("name"), of: owner.type)
            let name = value.property.elementName
            let existing = owner.values(of: name)
            guard existing.isEmpty || owner.type.elements[name]?.isList == true else {
                throw Issue(
                    .processing, "\(name) already has a value and does not repeat; use replace")
            }
            try set(name, of: owner, to: existing + [value])
        case "insert":
            let (owner, name) = try list(path)
            var values = owner.values(of: name)
            let value = try ElementValue(part: operation.part("value"), name: name, of: owner.type)
            values.insert(value, at: try operation.position("index", below: values.count + 1))
            try set(name, of: owner, to: values)
        case "move":
            let (owner, name) = try list(path)
            var values = owner.values(of: name)
            let source = try operation.position("source", below: values.count)
            let destination = try operation.position("destination", below: values.count)
            values.insert(values.remove(at: source), at: destination)
            try set(name, of: owner, to: values)
        case "replace": try replace(target(path), with: operation.part("value"))
        case "delete":
            guard let node = try single(nodes(path)) else { return try requirePossible(path) }
            try replace(node, with: nil)
            hasDeleted = true
        default:
            throw Issue(.invalid, "unknown type; expected add, insert, delete, replace or move")
        }
    }

    /// Removes the elements that deletions left empty. Until now later operations could fill them.
    mutating func finish() throws -> [UInt8] {
        while hasDeleted, let empty = Self.firstEmpty(below: root) { try replace(empty, with: nil) }
        return Array(root.json?.rawBytes ?? [])
    }

    private static func firstEmpty(below node: FHIRPathNode) -> FHIRPathNode? {
        for child in node.children {
            let hasValue = child.type.kind == .primitive && child.json != nil
            if !hasValue, child.container?.members.contains(where: { _ in true }) != true {
                return child
            }
            if let found = firstEmpty(below: child) { return found }
        }
        return nil
    }

    private mutating func replace(_ node: FHIRPathNode, with part: FHIRPathNode?) throws {
        guard let (owner, name, position) = node.place else {
            throw Issue(.processing, "the path selects the resource itself; expected an element")
        }
        var values = owner.values(of: name)
        values.remove(at: position)
        if let part {
            values.insert(try ElementValue(part: part, name: name, of: owner.type), at: position)
        }
        try set(name, of: owner, to: values)
    }

    private mutating func set(_ name: String, of owner: FHIRPathNode, to values: [ElementValue])
        throws
    {
        let bytes = owner.resource(setting: name, to: values)
        rewrittenBytes += bytes.count
        guard rewrittenBytes <= FHIRPathPatch.rewrittenBytesMax else {
            throw Issue(.tooCostly, "the patch has too many operations for a resource of this size")
        }
        let document: JSONDocument
        do { document = try JSONDocument(parsing: bytes) } catch {
            throw Issue(.tooCostly, "the patched resource is too large or nested too deeply")
        }
        root = try Self.node(document.root)
    }

    private static func node(_ resource: JSONView) throws -> FHIRPathNode {
        guard let node = FHIRPathNode(resource: resource) else {
            throw Issue(.structure, "the target of the patch is not a FHIR R4 resource")
        }
        return node
    }

    // MARK: Paths

    /// A nil path is the resource.
    private func nodes(_ path: Syntax?) throws -> [FHIRPathNode] {
        try (path.map { try evaluator.run($0, on: root) } ?? [.node(root)]).map {
            guard let node = $0.node else {
                throw Issue(.processing, "the path yields a computed value; expected an element")
            }
            return node
        }
    }

    /// Deleting what is absent succeeds, so a misspelt path would leave the data there unnoticed.
    private func requirePossible(_ path: Syntax) throws {
        let context = StaticType([.fhir(root.type)])
        _ = try TypeChecker(context: context, allowsChoiceNames: true).type(of: path, this: context)
    }

    private func single(_ nodes: [FHIRPathNode]) throws -> FHIRPathNode? {
        guard nodes.count <= 1 else {
            throw Issue(.processing, "the path selects several elements; expected one")
        }
        return nodes.first
    }

    private func target(_ path: Syntax?) throws -> FHIRPathNode {
        guard let node = try single(nodes(path)) else {
            throw Issue(.processing, "the path selects nothing; expected one element")
        }
        return node
    }

    /// The repeating element that the path names. It may have no values yet.
    private func list(_ path: Syntax) throws -> (owner: FHIRPathNode, name: String) {
        if case .member(let prefix, let name) = path.form {
            let owners = try nodes(prefix)
            let filled = owners.filter { !$0.children(name).isEmpty }
            if let owner = try single(filled.isEmpty ? owners : filled),
                owner.type.elements[name]?.isList == true
            {
                return (owner, name)
            }
        }
        throw Issue(.processing, "the path selects no list; expected one such as Patient.name")
    }
}

/// The parts of an operation.
extension FHIRPathNode {
    fileprivate func part(_ name: String) throws -> FHIRPathNode {
        let found = children("part").filter { $0.json?["name"]?.string == name }
        guard found.count == 1 else { throw Issue(.invalid, "expected one part named \(name)") }
        return found[0]
    }

    fileprivate func text(_ name: String) throws -> String {
        guard let text = try part(name).children("value").first?.json?.string else {
            throw Issue(.invalid, "the part \(name) needs a string or code as its value")
        }
        return text
    }

    fileprivate func position(_ name: String, below count: Int) throws -> Int {
        guard case .integer(let value) = try part(name).children("value").first?.systemValue else {
            throw Issue(.invalid, "the part \(name) needs a valueInteger")
        }
        guard (0..<count).contains(value) else {
            throw Issue(.processing, "\(name) is outside the list")
        }
        return value
    }
}
