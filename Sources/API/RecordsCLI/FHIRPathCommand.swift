import ArgumentParser
import CLIKit
import ClientKit
import FHIR
import FHIRPath
import FHIRXML

/// `cairn fhirpath EXPRESSION FILE`
struct FHIRPathCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fhirpath",
        abstract: "Evaluate a FHIRPath expression on a resource.",
        usage: "cairn fhirpath <expression> <file> [--lenient] [--json]",
        discussion: """
            Works offline, on a FHIR R4 resource in JSON or XML. Prints one item on each line, or \
            a JSON array with --json. The expression is first checked against the resource's \
            type; an invalid expression exits with 1. trace() writes to standard error.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn fhirpath "name.where(use = 'official').given" patient.json
                          cairn fhirpath "value > 80 'kg'" weight.xml --json
                        """))

    // An expression may start with a minus sign, which a plain argument may not.
    @Argument(parsing: .allUnrecognized, help: "The expression, then the resource's file.")
    var operands: [String] = []
    @Flag(help: "Skip the check against the type, and let `as` filter a collection.")
    var lenient = false
    @OptionGroup var output: OutputOptions

    func run() throws {
        let operands = operands.filter { $0 != "--" }
        guard operands.count == 2 else {
            throw ValidationError("specify an expression and a file")
        }
        let values: [FHIRPathValue]
        do {
            values = try evaluate(FHIRPathExpression(operands[0]), on: read(operands[1]))
        } catch let error as FHIRPathError {
            throw CommandFailure(
                .checkFailed, "invalid-expression", error.description,
                hint: "correct the expression; see https://hl7.org/fhirpath/N1")
        }
        guard !output.json else { return Output.json(Self.array(values)) }
        for value in values { Output.line(value.text ?? Self.compact(value)) }
    }

    private func evaluate(
        _ expression: FHIRPathExpression, on resource: FHIRPathNode
    ) throws -> [FHIRPathValue] {
        if !lenient { try expression.check(contextType: resource.typeName) }
        var options = FHIRPathOptions(nowMs: Int64(WallClock.nowMs()))
        options.usesLenientTypes = lenient
        options.trace = { name, values in
            let items = values.map { $0.text ?? Self.compact($0) }.joined(separator: ", ")
            Output.error(TerminalText.escaped("\(name): \(items)") + "\n")
        }
        return try expression.evaluate(on: resource, options: options)
    }

    private func read(_ path: String) throws -> FHIRPathNode {
        let bytes = try FileWriting.read(path, bytesMax: JSONLimits.sizeBytesMax)
        // Skips blanks, and the byte order marks of UTF-8 and UTF-16.
        let isXML = bytes.first { (0x21..<0x80).contains($0) } == UInt8(ascii: "<")
        let hint = "name a file with one FHIR R4 resource in JSON or XML"
        let document: JSONDocument
        do {
            document = try JSONDocument(input: isXML ? FHIRXML.json(fromXML: bytes) : bytes)
        } catch {
            throw CommandFailure.usage("\(path): \(error)", hint: hint)
        }
        guard let resource = FHIRPathNode(resource: document.root) else {
            throw CommandFailure.usage("\(path) has no known resourceType", hint: hint)
        }
        return resource
    }

    private static func array(_ values: [FHIRPathValue]) -> [UInt8] {
        JSONValue.array(values.map { .raw(ArraySlice(compact($0).utf8)) }).bytes
    }

    /// The item's JSON on one line. Line breaks occur only between tokens.
    private static func compact(_ value: FHIRPathValue) -> String {
        var writer = JSONWriter()
        value.write(to: &writer)
        let lines = writer.bytes.split { $0 == 0x0A || $0 == 0x0D }
        return String(decoding: lines.flatMap { $0.drop { $0 <= 0x20 } }, as: UTF8.self)
    }
}
