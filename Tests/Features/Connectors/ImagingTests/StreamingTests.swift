import FHIR
import FeatureKit
@testable import Imaging
import ImagingParser
import LedgerCore
@testable import NodeTestSupport
import RecordStore
import TestSupport
import Testing

/// Reading in ranges gives what reading the whole gives.
@Suite(.features) struct StreamingTests {
    @Test(arguments: [false, true]) func rangeParseMatchesFullParse(isCompressed: Bool) async throws
    {
        var plain = SampleCT(study: "2.25.1", slices: 1, size: 64).file(1)
        if isCompressed { plain = try await PixelTools.run("dcmcjpeg", ["+fs", "1"], plain) }
        let bytes = plain + [0xe1, 0x7f, 0x10, 0, 0x4c, 0x4f, 2, 0, 0x41, 0x42]
        func outline(_ size: Int) async throws -> DICOMOutline {
            try await DICOMOutline(sizeBytes: size, limit: 2_000, SystemLibraries()) {
                Array(bytes[..<size][$0])
            }
        }
        let whole = try DICOMFile(checking: bytes)
        let partial = try await outline(bytes.count)
        #expect(partial.file.frameRanges == whole.frameRanges)
        #expect(try DICOMJSON(partial.file) { _ in "" }.bytes == DICOMJSON(whole) { _ in "" }.bytes)
        let patient = [DICOMTag.patientName: "Longer^Name"]
        let (size, read) = try partial.whole(with: partial.file.renamed(to: patient))
        var renamed: [UInt8] = []
        for start in stride(from: 0, to: size, by: 7) {
            renamed += try await read(start..<min(start + 7, size))
        }
        #expect(renamed == whole.renamed(to: patient))
        for missing in [1, 12, 100] {
            await #expect(throws: DICOMError.self) { try await outline(bytes.count - missing) }
        }
    }

    @Test(.enabled(if: Soak.isOn, "only make soak runs it"))
    func aLargeInstanceIsStoredRetrievedMovedAndErased() async throws {
        var writer = DICOMWriter()
        for (tag, type, text) in [
            (DICOMTag.study, ValueRepresentation.ui, "2.25.1"), (.series, .ui, "2.25.2"),
            (.patientID, .lo, "A1"),
            (.patientName, .pn, "Reed^Ada"), (.rows, .us, "1024"), (.columns, .us, "1024"),
            (.bitsAllocated, .us, "8"), (.numberOfFrames, .is, "290"),
        ] { writer.set(tag, type, text) }
        let frames = (0..<290).map { [UInt8](repeating: UInt8($0 % 251), count: 1 << 20) }
        writer.set(.pixelData, .ob, bytes: frames.reduce(into: []) { $0 += $1 })
        let file = writer.file(sopClass: "1.2.840.10008.5.1.4.1.1.7.2", instance: "2.25.3")
        let path = "/dicomweb/studies/2.25.1/series/2.25.2/instances/2.25.3"
        try await TestNetwork.with(["Hospital"]) { network in
            let doctor = try await network[0].enrol(.practitioner)
            let stored = try await doctor.stow([file])
            try #require(stored.status == 200, "\(stored.text)")
            #expect(try await doctor.send("POST", "/api/v1/imports", body: file).shows("duplicate"))
            #expect(try await doctor.get(path + "/rendered", accept: "image/png").status == 406)
            try await network[0].put("Patient", "ben", #","name":[{"family":"Benz"}]"#)
            let study = try #require(try await doctor.find("ImagingStudy").first)
            let moved = try await doctor.post(
                "/api/v1/corrections",
                json: #"{"action":"move","record":"ImagingStudy/\#(study.at("id") ?? "")","#
                    + #""version":1,"patient":"ben","reason":"x"}"#)
            try #require(moved.status == 201, "\(moved.text)")
            try await network[0].erase(
                patient: String((study.at("subject.reference") ?? "").dropFirst(8)))
            #expect(try await doctor.get(path + "/metadata").shows("Benz"))
            let isLast =
                try await doctor.get(path + "/frames/290", accept: "application/octet-stream").bytes
                == frames[289]
            #expect(isLast)
            let ids = try await doctor.find("ImagingStudy").flatMap(Attachments.ids)
            try await network[0].erase(patient: "ben")
            #expect(
                try ids.map {
                    try network[0].node.records.index.current(type: "Binary", fhirID: $0)
                } == [nil, nil])
        }
    }

    @Test(arguments: [1, 5, 4_099]) func aDrainedPartIsWhole(pieceBytes: Int) throws {
        let contents = (0..<3).map {
            Array(String(repeating: "\r\n--\r", count: 1_629 + $0 * $0 * 9).utf8)
        }
        let body = MultipartWriter(boundary: "b").body(contents, contentType: "application/dicom")
        var reader = try MultipartReader(boundary: "b")
        var parts = [[UInt8]]()
        var drained = [UInt8]()
        for start in stride(from: 0, to: body.count, by: pieceBytes) {
            for part in try reader.read(Array(body[start...].prefix(pieceBytes))) {
                parts.append(drained + part.bytes)
                drained = []
            }
            drained += try reader.drain()
        }
        #expect(parts == contents)
    }
}
