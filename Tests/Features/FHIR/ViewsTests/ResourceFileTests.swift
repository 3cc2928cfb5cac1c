import CLIKit
import FHIR
import FHIRPath
import Foundation
import Testing

@testable import NodeTestSupport
@testable import Views

@Suite(.features) struct ResourceFileTests {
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

    private static let first = observation("a")
    private static let second = observation("b")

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

    /// Several batches, with values between their lines that only one core reads.
    @Test(arguments: TableFormat.allCases)
    func batchesKeepTheOrderOfRows(format: TableFormat) throws {
        let padding = String(repeating: " ", count: 2_000)
        let values = (0..<2_400).map { number in
            let line = Self.observation("id-\(number)")
            return number == 1_500 ? line.replacing(",", with: ",\n") : line + padding
        }
        let folder = try TestFolder()
        defer { withExtendedLifetime(folder) {} }
        try Data(values.joined(separator: "\r\n").utf8)
            .write(to: URL(fileURLWithPath: folder.path + "/f"))
        let ids = try json(view("Observation", "id"))
        var writer = TableWriter(columns: ["v"], format: format)
        var bytes = [UInt8]()
        try ResourceFile(path: folder.path + "/f")
            .run(ViewDefinition(ids), options: FHIRPathOptions(), into: &writer) { bytes += $0 }
        let whole = String(decoding: bytes + writer.finish(), as: UTF8.self)
        #expect(try whole == table(ids, values.map(json), format))
    }

    @Test(arguments: [
        (#"{"resourceType":"Observation","id":["a","b"]}"#, "line 2001, Observation: select"),
        (#"{"resourceType":"Observation",}"#, "line 2001, column 3"),
    ])
    func aBatchReportsItsFirstFault(line: String, message: String) throws {
        let good = String(repeating: Self.first + "\n\n", count: 1_000)
        let folder = try TestFolder()
        defer { withExtendedLifetime(folder) {} }
        try Data((good + line + "\n" + good + "]\n").utf8)
            .write(to: URL(fileURLWithPath: folder.path + "/f"))
        let ids = try ViewDefinition(json(view("Observation", "id")))
        var writer = TableWriter(columns: ids.columns, format: .csv)
        let failure = #expect(throws: CommandFailure.self) {
            try ResourceFile(path: folder.path + "/f")
                .run(ids, options: FHIRPathOptions(), into: &writer) { _ in }
        }
        #expect(failure?.message.contains(message) == true, "\(failure as Any)")
        #expect(writer.rowCount == 1_000)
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
