import FHIR
import FHIRXML
import Foundation
import TestSupport
import Testing

/// The official examples and the XML files of the conformance vectors.
@Suite(.enabled(if: SharedData.isPresent, Comment(rawValue: SharedData.absence)))
struct ExampleTests {
    private func xmlFiles(_ folder: String) throws -> [URL] {
        let url = try #require(SharedData.root).appendingPathComponent(folder)
        return try FileManager.default.contentsOfDirectory(at: url, includingPropertiesForKeys: nil)
            .filter { $0.pathExtension == "xml" }
    }

    /// Every leaf with its path, in an order that does not depend on that of the members. Of a
    /// narrative only the parsed form counts: XML has many spellings of it.
    private func leaves(
        _ value: JSONView, at path: String = "", byValue: Bool = false
    ) throws -> [String] {
        func shape(_ tree: XMLTree) -> String {
            "\(tree.name)\(tree.attributes.sorted { $0.key < $1.key })\(tree.children.map(shape))"
        }
        switch value.kind {
        case .object:
            return try value.members.flatMap {
                try leaves($0.value, at: "\(path).\($0.key.string ?? "")", byValue: byValue)
            }.sorted()
        case .array:
            return try value.elements.enumerated().flatMap {
                try leaves($1, at: "\(path)[\($0)]", byValue: byValue)
            }
        case .string where path.hasSuffix(".div"):
            let tree = try XMLTree(parsing: Array(value.utf8))
            return ["\(path) \(shape(tree)) \(tree.text)"]
        case .number where byValue: return ["\(path) \(Double(value.numberText ?? "") ?? .nan)"]
        default:
            let text = value.string ?? String(decoding: value.rawBytes, as: UTF8.self)
            return ["\(path) \(value.kind) \(text)"]
        }
    }

    private func expectSame(_ left: [String], _ right: [String], _ file: URL) {
        let difference = Set(left).symmetricDifference(right).sorted().prefix(2)
        #expect(difference.isEmpty, "\(file.lastPathComponent)")
    }

    @Test(arguments: ["fhir-r4-examples", "us-core-examples"])
    func jsonSurvivesTheRoundTrip(folder: String) throws {
        let files = SharedData.files(folder)
        #expect(!files.isEmpty)
        for (index, file) in files.enumerated() {
            let json = try JSONDocument(input: try SharedData.bytes(file)).root
            let xml = try FHIRXML.xml(fromJSON: json, isPretty: index.isMultiple(of: 2))
            let back = try JSONDocument(parsing: try FHIRXML.json(fromXML: xml)).root
            expectSame(try leaves(json), try leaves(back), file)
        }
    }

    @Test func xmlExamplesAreValidAndAgreeWithTheirJSON() throws {
        func order(_ tree: XMLTree) -> [String] { [tree.name] + tree.children.flatMap(order) }
        var pairs = 0
        for file in try xmlFiles("fhir-r4-examples-xml") {
            let xml = try SharedData.bytes(file)
            let json = try JSONDocument(parsing: try FHIRXML.json(fromXML: xml)).root
            #expect(ResourceValidator().validate(json).filter(\.isError) == [])
            let written = try XMLTree(parsing: try FHIRXML.xml(fromJSON: json))
            #expect(order(written) == order(try XMLTree(parsing: xml)))
            let twin = file.deletingPathExtension().appendingPathExtension("json")
            guard let bytes = try? SharedData.bytes(twin) else { continue }
            // The two files spell their decimals differently.
            expectSame(
                try leaves(try JSONDocument(input: bytes).root, byValue: true),
                try leaves(json, byValue: true), file)
            pairs += 1
        }
        #expect(pairs > 0)
    }

    @Test func resourcesInVectorFilesConvert() throws {
        func resources(_ tree: XMLTree) -> [XMLTree] {
            FHIRDefinitions.shared.isResourceType(tree.name)
                ? [tree] : tree.children.flatMap(resources)
        }
        let files = try xmlFiles("vectors/fhirpath") + xmlFiles("vectors/patch")
        let found = try files.filter { !$0.lastPathComponent.hasPrefix("xml-patch") }
            .flatMap { resources(try XMLTree(parsing: try SharedData.bytes($0))) }
        #expect(!found.isEmpty)
        for tree in found {
            #expect(throws: Never.self) {
                let json = try JSONDocument(parsing: try tree.json()).root
                #expect(json["resourceType"]?.string == tree.name)
            }
        }
    }
}
