import FHIR
import Foundation
@testable import Imaging
import ImagingParser
@testable import NodeTestSupport
import TestSupport
import Testing

/// The programs of others that these tests need. In CI a missing one fails the tests.
enum Tools {
    private static let isCI = ProcessInfo.processInfo.environment["CI"]?.isEmpty == false
    private static let hasDICOMTools = ["dcmj2pnm", "gdcmconv"].allSatisfy {
        FileManager.default.isExecutableFile(atPath: "/usr/bin/\($0)")
    }

    static let python = (try? run(path("Scripts/dicomweb-python.sh"), [])).flatMap {
        $0.status == 0 ? $0.output.split(separator: "\n").last.map(String.init) : nil
    }

    static let dicom = ConditionTrait.enabled(
        if: hasDICOMTools || isCI, "dcmtk and libgdcm-tools are not installed")
    static var client: ConditionTrait {
        .enabled(if: python != nil || isCI, "Scripts/dicomweb-python.sh cannot install the client")
    }
    static let sharedData = ConditionTrait.enabled(
        if: SharedData.isPresent, "\(SharedData.absence)")

    static func path(_ name: String) -> String {
        URL(filePath: #filePath).appending(path: "../../../../../\(name)").standardized.path
    }

    static func run(_ program: String, _ arguments: [String]) throws -> (
        status: Int32, output: String
    ) {
        let process = Process()
        let pipe = Pipe()
        process.executableURL = URL(filePath: program)
        process.arguments = arguments
        process.standardOutput = pipe
        process.standardError = pipe
        try process.run()
        let output = pipe.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        return (process.terminationStatus, String(decoding: output, as: UTF8.self))
    }
}

extension SampleCT {
    init(study: String, slices: Int, patient id: String, name: String) {
        self.init(study: study, slices: slices, size: 16)
        attributes.set(.patientID, .lo, id)
        attributes.set(.issuerOfPatientID, .lo, "urn:mrn")
        attributes.set(.patientName, .pn, name)
    }

    var files: [[UInt8]] { (1...slices).map { file($0) } }
    var studyPath: String { "/dicomweb/studies/\(study)" }
    var seriesPath: String { "\(studyPath)/series/\(series)" }
    func path(_ number: Int) -> String { "\(seriesPath)/instances/\(series).\(number)" }
}

extension TestPerson {
    func stow(_ files: [[UInt8]], to path: String = "/dicomweb/studies") async throws -> TestReply {
        let multipart = MultipartWriter(boundary: "test-boundary")
        return try await send(
            "POST", path, body: multipart.body(files, contentType: "application/dicom"),
            type: multipart.contentType(parts: "application/dicom"))
    }

    func get(_ target: String, accept: String) async throws -> TestReply {
        try await get(target, headers: ["accept": accept])
    }

    /// The results of a QIDO-RS search.
    func qido(_ target: String) async throws -> [Attributes] {
        let reply = try await get("/dicomweb/\(target)")
        try #require([200, 204].contains(reply.status), "\(target): \(reply.text)")
        return reply.status == 204 ? [] : try reply.dataSets
    }
}

extension TestReply {
    var dataSets: [Attributes] {
        get throws { try json.elements.map { Attributes(json: Array($0.rawBytes)) } }
    }

    var parts: [MultipartReader.Part] {
        get throws {
            let type = header("content-type").flatMap(ParameterizedMediaType.init)
            var reader = try MultipartReader(
                boundary: try #require(type?.parameters["boundary"], "\(text)"))
            let parts = try reader.read(bytes)
            try reader.finish()
            return parts
        }
    }
}
