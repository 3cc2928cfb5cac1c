import FHIR
import FHIRAPI
@testable import Imaging
import ImagingParser
import HTTPTypes
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import Testing

@Suite(.features) struct ParserTests {
    private func file(_ attributes: [(DICOMTag, ValueRepresentation, String)] = []) -> [UInt8] {
        var writer = DICOMWriter()
        for (tag, type, text) in attributes { writer.set(tag, type, text) }
        return writer.file(sopClass: "1.2", instance: "1.3")
    }

    private func reason(_ bytes: [UInt8]) -> String {
        #expect(throws: NodeError.self) { try DICOMFile(checking: bytes) }?.message ?? ""
    }

    @Test func nestingAndShortPixelDataAreRefused() {
        let open: [UInt8] = [0x40, 0, 0x30, 0xa7, 0x53, 0x51, 0, 0, 255, 255, 255, 255]
        let item: [UInt8] = [0xfe, 0xff, 0, 0xe0, 255, 255, 255, 255]
        #expect(
            reason(file() + repeatElement(open + item, count: 10_000).joined()).contains("nested"))
        let huge = file([
            (.rows, .us, "65535"), (.columns, .us, "65535"), (.bitsAllocated, .us, "65535"),
            (.samplesPerPixel, .us, "65535"), (.numberOfFrames, .is, "99999"),
            (.pixelData, .ow, "ab"),
        ])
        #expect(reason(huge).contains("pixel data is truncated"))
    }

    @Test func aDICOMDIRIsNamed() {
        let directory = file([(.directoryRecords, .sq, "")])
        let error = #expect(throws: NodeError.self) { try IncomingInstance(directory) }
        #expect(error?.message.contains("DICOMDIR") == true)
    }

    /// The last word happens to be valid UTF-8 too.
    @Test func aValueWithoutACharacterSetIsDecodedAsAWhole() throws {
        var writer = DICOMWriter()
        writer.set(.studyDescription, .lo, bytes: [0xe9, 0x20, 0xc9, 0xb0])
        let read = try DICOMFile(checking: writer.file(sopClass: "1.2", instance: "1.3"))
        #expect(read.text(.studyDescription) == "é É°")
    }

    @Test func numbersBecomeJSONNumbers() throws {
        let read = try DICOMFile(checking: file([(.windowCenter, .ds, #"+1.5\ .5\007\\1e2\x"#)]))
        let json = try DICOMJSON(read, only: [.windowCenter], base64: Base64.encode).bytes
        let expected = #"{"00281050":{"vr":"DS","Value":[1.5,0.5,7,null,100.0,null]}}"#
        #expect(String(decoding: json, as: UTF8.self) == expected)
    }

    @Test func framesOfABitmapAreShiftedToWholeBytes() throws {
        let bitmap = file([
            (.rows, .us, "1"), (.columns, .us, "3"), (.bitsAllocated, .us, "1"),
            (.numberOfFrames, .is, "2"), (.pixelData, .ob, "\u{35}"),
        ])
        #expect(try DICOMFile(checking: bitmap).frames([2, 1]) == [[0b110], [0b101]])
    }

    @Test(arguments: [1, 7, 1_000]) func partsDoNotDependOnPieces(_ size: Int) throws {
        let body = Array(
            "text\r\n--b\r\ncontent-TYPE: a/b\r\n\r\n1\r\n--bc\r\r\n--b \n\n2\r\n--b--".utf8)
        var reader = try MultipartReader(boundary: "b")
        let parts = try stride(from: 0, to: body.count, by: size).flatMap {
            try reader.read(Array(body.dropFirst($0).prefix(size)))
        }
        try reader.finish()
        #expect(parts.map(\.bytes) == [Array("1\r\n--bc\r".utf8), Array("2\r".utf8)])
        #expect(parts.map(\.contentType) == ["a/b", nil])
        reader = try MultipartReader(boundary: "b")
        _ = try reader.read(body.dropLast(2))
        #expect(throws: DICOMError.self) { try reader.finish() }
    }

    @Test(arguments: [
        ("http://node", "Accept", "*/*", "http://node:8080"),
        ("http://[::1]", "Accept", "*/*", "http://[::1]:8080"),
        ("http://node:9000", "Accept", "*/*", "http://node:9000"),
        ("https://node", "X-Forwarded-Proto", "https", "https://node"),
        ("https://node:8080", "Forwarded", #"proto=https; Host="a:1", host=b"#, "https://a:1"),
        ("http://node:8080", "X-Forwarded-Host", "a, b", "http://a"),
        ("http://node:8080", "X-Forwarded-Host", #"a"b"#, "http://node:8080"),
    ])
    func linksLeadWhereTheClientCame(origin: String, name: String, value: String, root: String)
        throws
    {
        let fields: HTTPFields = [try #require(HTTPField.Name(name)): value]
        #expect(ServiceRoot.url(origin: origin, fields: fields, port: 8080) == root)
    }

    @Test func acceptIsOrderedByWeightAndRespectsQuotes() {
        let ranges = ParameterizedMediaType.accepted(
            #"*/*, a/b;q=0, c/d;q=0.2;x="1,2", "#
                + #"Multipart/Related;type="image/x-jls; transfer-syntax=*""#
        )
        #expect(ranges.map(\.type) == ["multipart/related", "*/*", "c/d"])
        #expect(
            ranges[0].includesParts(of: "image/jls") && !ranges[0].includesParts(of: "image/jpeg"))
        #expect(
            ranges[0].parameters["transfer-syntax"] == "*" && ranges[2].parameters["x"] == "1,2")
    }
}
