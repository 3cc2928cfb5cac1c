import CairnKit

/// One call of a terminology operation, with the resources that its caller may read.
final class TerminologyRequest {
    let input: OperationInput
    let nowMs: Int64
    let library: TerminologyLibrary
    private let reader: RecordReader
    /// The id in the path, at instance level.
    private let id: String?

    init(_ context: RouteContext, _ input: OperationInput) throws {
        self.input = input
        nowMs = Int64(clamping: context.clock())
        reader = try context.reader
        library = TerminologyLibrary(reader) { try input.structures("tx-resource") }
        id = context.call.arguments.isEmpty ? nil : try context.call.resourceID(0)
    }

    /// Checks the parameters. Every operation takes `tx-resource`: resources for this call alone.
    func allow(_ single: [String], repeated: [String] = []) throws {
        try input.allow(single, repeated: repeated + ["tx-resource"])
    }

    /// A stored resource, or else R4's own value set with this id.
    private func read(_ type: String, _ id: String) async throws -> JSONView {
        do {
            return try await reader.read(type: type, id: id).parsed()
        } catch let error as NodeError where error.code == .notFound && type == "ValueSet" {
            let own = Canonical("http://hl7.org/fhir/ValueSet/\(id)")
            guard let core = try await library.find(type, own) else { throw error }
            return core
        }
    }

    /// The resource that the operation is about: that of the path, the one in the parameter
    /// `inline`, or the one with a canonical; `nil` where none is named.
    func target(_ type: String, inline: String?, _ wanted: Canonical?) async throws -> JSONView? {
        var resource = try inline.flatMap { try input.structures($0).first }
        if let resource {
            guard id == nil, resource.resourceType == type else {
                throw OperationInput.malformed(
                    inline ?? "", expected: "a \(type), and absent where the URL has an id")
            }
        } else if let id {
            resource = try await read(type, id)
        } else if let wanted {
            guard let stored = try await library.find(type, wanted) else {
                throw NodeError(
                    .notFound, "there is no \(type) \(wanted)",
                    hint: wanted.url.contains("hl7.org/")
                        ? "install the package that has it, such as hl7.fhir.r4.core"
                        : "store it on this server first")
            }
            return stored
        }
        if let resource, let wanted, !Canonical(of: resource).satisfies(wanted) {
            throw NodeError(.badRequest, "this \(type) is not \(wanted)")
        }
        return resource
    }

    /// The code system that the operation is about. Of an imported one, the part around `codes`.
    func codeSystem(inline: String?, _ wanted: Canonical?, around codes: [String]) async throws
        -> CodeSystem?
    {
        if id == nil, try inline.flatMap({ try input.structures($0).first }) == nil,
            let imported = try await library.imported(wanted, around: codes)
        {
            return imported
        }
        return try await target("CodeSystem", inline: inline, wanted).map(CodeSystem.init)
    }

    /// The canonical that two parameters name.
    func canonical(_ url: String, version: String) throws -> Canonical? {
        let version = try input.text(version)
        return try input.text(url).map { Canonical($0, version: version) }
    }
}

extension NodeError {
    /// The terminology resources do not allow an answer.
    static func terminology(_ code: Issue.Code, _ text: String) -> NodeError {
        NodeError(.unprocessable, text, issues: [Issue(code, text)])
    }

    static func missing(_ what: String) -> NodeError {
        NodeError(.badRequest, "the operation requires \(what)")
    }
}
