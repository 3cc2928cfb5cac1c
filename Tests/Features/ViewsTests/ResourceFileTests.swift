import CLIKit
import FHIR
import FHIRPath
import Foundation
import Testing

@testable import NodeTestSupport
@testable import Views

@Suite struct ResourceFileTests {
    /// The keys of Observations and their subjects. Values above `limit` are not parsed whole.
    private func run(_ content: String, limit: Int = 400) throws -> String {
        let folder = try TestFolder()
        defer { withExtendedLifetime(folder) {} }
        try Data(content.utf8).write(to: URL(fileURLWithPath: folder.path + "/f"))
        let keys = try ViewDefinition(
            json(view("Observation", "getResourceKey() & '>' & subject.getReferenceKey(Patient)")))
        var writer = TableWriter(columns: keys.columns, format: .csv, hasHeader: false)
        var bytes: [UInt8] = []
        try ResourceFile(path: folder.path + "/f", documentBytesMax: limit)
            .run(keys, options: FHIRPathOptions(), into: &writer) { bytes += $0 }
        return String(decoding: bytes + writer.finish(), as: UTF8.self)
    }

    private static func observation(_ id: String, _ subject: String = "Patient/p") -> String {
        #"{"resourceType":"Observation","id":"\#(id)","subject":{"reference":"\#(subject)"},"#
            + #""valueString":"\"}]\\"}"#
    }

    private static let (first, second) = (observation("a"), observation("b"))

    /// Its references point forwards, to an entry without an id.
    private static let bundle = """
        {"total": 2, "entry": [
          {"resource": \(observation("a", "urn:uuid:p"))}, {"request": {"method": "DELETE"}},
          {"fullUrl": "urn:uuid:b", "resource":
            {"resourceType": "Observation", "subject": {"reference": "urn:uuid:p"}}},
          {"fullUrl": "urn:uuid:p", "resource": {"resourceType": "Patient"}}
        ], "resourceType": "Bundle", "x": null}
        """

    @Test(
        arguments: [
            "\(first)\n\(second)", "\u{feff}\(first)\r\n\r\n\u{feff}\(second)\r\n",
            "\(first)\r{\"resourceType\":\"Patient\"}\r\(second)\r", "[\n \(first),\n \(second)\n]",
            bundle, "[]\n[\(bundle)]",
        ], [200, 1_000])
    func everyLayoutGivesTheSameRows(content: String, limit: Int) throws {
        #expect(try run(content, limit: limit) == "a>p\nb>p\n")
    }

    @Test func valuesMaySpanReadsAndTheTableFlushes() throws {
        let ids = (0..<10_000).map { "id-\($0)" }
        let lines = ids.map { Self.observation($0) }
        let entries = lines.map { #"{"resource":\#($0)}"# }.joined(separator: ",")
        let bundle = #"{"resourceType":"Bundle","entry":[\#(entries)]}"#
        let rows = ids.map { $0 + ">p\n" }.joined()
        #expect(try run(lines.joined(separator: "\n") + bundle) == rows + rows)
    }

    private static let faults: [(content: String, message: String)] = [
        ("\(first)\n\(second.dropLast(3))", "line 2"),
        ("\(first)\n\(second.prefix(20))\n\(first)", "line 2, column 21"),
        ("\(first)\n{\"id\":[{\n" + String(repeating: first + "\n", count: 9), "line 3, column 1"),
        ("\(first),\n\(second)", "line 1"), ("[\(first)", "may be truncated"),
        ("\(first)\n\n{\"id\":\"b\"}", "line 3: the value has no resourceType"),
        ("<Patient/>", "XML"), ("{\0}\0", "UTF-16"),
        (observation(String(repeating: "x", count: 350)), "the resource is larger"),
    ]

    @Test(arguments: faults)
    func aFaultyFileIsRefusedWithItsCause(content: String, message: String) {
        let failure = #expect(throws: CommandFailure.self) { try run(content) }
        #expect(failure?.message.contains(message) == true, "\(failure as Any)")
    }
}
