import FHIR
import FHIRAPI
import Foundation
@testable import Imaging
import ImagingParser
import LedgerCore
@testable import NodeTestSupport
import TestSupport
import Testing
import Threads

/// Files that modalities and other programs wrote.
@Suite(.features, Tools.dicom) struct RealFileTests {
    private static let multipart = #"multipart/related; type="application/dicom""#
    private static let refused = [
        "no_meta": "prefix DICM", "MR_truncated": "(7FE0,0010) is truncated",
        "nested_priv_SQ": "SOPInstanceUID", "empty_charset_LEI": "SOPInstanceUID",
        "chrSQEncoding1": "SOPInstanceUID",
    ]
    /// The family name of the Patient, and the modality and date of the ImagingStudy.
    private static let expected: [String: [String?]] = [
        "CT_small": ["CompressedSamples", "CT", "2004-01-19T07:27:30-05:00"],
        "dcmdir-77654033-CT2-17106": ["Doe", "CT", "1995-09-03T17:30:32+00:00"],
        "rtdose": ["Lastname", "RTDOSE", "2003-08-05"], "image_dfl": [nil, "OT", nil],
        "waveform_ecg": ["Anonymous", "ECG", "2013-01-25"], "test-SR": ["Test", "SR", nil],
        "chrArab": ["قباني", "OT", nil], "chrGreek": ["Διονυσιος", "OT", nil],
        "chrH32": ["ﾔﾏﾀﾞ", "OT", nil], "chrJapMultiExplicitIR6": ["やまだ", "CR", "2008-05-04"],
    ]

    private static let files: [String: URL] = Dictionary(
        uniqueKeysWithValues: ["dicom", "dicom/charset"].flatMap { folder in
            SharedData.root.flatMap {
                try? FileManager.default.contentsOfDirectory(
                    at: $0.appending(path: folder), includingPropertiesForKeys: nil)
            } ?? []
        }.filter { $0.pathExtension == "dcm" }.map {
            ($0.deletingPathExtension().lastPathComponent, $0)
        })

    @Test(Tools.sharedData) func everyValidFileLandsOnAPatientAndComesBackUnchanged() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let doctor = network[0].administrator
            for (place, (name, url)) in Self.files.sorted(by: { $0.key < $1.key }).enumerated() {
                let bytes = try SharedData.bytes(url)
                // `cairn load` sends files to the second route.
                let reply =
                    place.isMultiple(of: 2)
                    ? try await doctor.stow([bytes])
                    : try await doctor.send(
                        "POST", "/api/v1/imports", body: bytes, type: "application/octet-stream")
                if let reason = Self.refused[name] {
                    #expect(reply.shows(reason), "\(name): \(reply.text)")
                    continue
                }
                let instance = try IncomingInstance(bytes)
                let path =
                    "studies/\(instance.study)/series/\(instance.series)/instances/\(instance.uid)"
                let back = try await doctor.get(
                    "/dicomweb/\(path)", accept: "application/dicom; transfer-syntax=*")
                try #require(
                    back.bytes.count == bytes.count, "\(name): \(reply.text) \(back.status)")
                #expect(back.bytes == bytes, "\(name)")
                let study = try #require(
                    try await doctor.find("ImagingStudy?identifier=urn:oid:\(instance.study)").first
                )
                let patient = try await doctor.get("/fhir/\(study.at("subject.reference") ?? "")")
                    .json
                #expect(
                    patient.at("identifier.value") == instance.attributes[.patientID]
                        ?? instance.study)
                guard let expected = Self.expected[name] else { continue }
                let found = [
                    patient.at("name.family"), study.at("modality.code"), study.at("started"),
                ]
                #expect(found == expected, "\(name)")
            }
            #expect(try await doctor.qido("instances?PatientID=77654033").count == 6)
            #expect(try await doctor.qido("studies?PatientName=%E5%B1%B1%E7%94%B0*").count == 1)
            try await oneImageInFiveEncodings(doctor)
            try await lossyImagesStayAsStored(doctor)
        }
    }

    private func lossyImagesStayAsStored(_ doctor: TestPerson) async throws {
        let bytes = try SharedData.bytes(try #require(Self.files["JPEG-lossy"]))
        let path = "/dicomweb/studies/\(try IncomingInstance(bytes).study)"
        #expect(try await doctor.get(path, accept: Self.multipart).parts.map(\.bytes) == [bytes])
    }

    private func oneImageInFiveEncodings(_ doctor: TestPerson) async throws {
        let found = try #require(try await doctor.qido("instances?PatientID=4MR1").first)
        let url = try #require(found[.retrieveURL])
        let plain = try SharedData.bytes(try #require(Self.files["MR_small"]))
        #expect(found.values(0x0008_3002).count == 5)
        let asked = "application/dicom; transfer-syntax=1.2.840.10008.1.2.1"
        #expect(try await doctor.get(url, accept: asked).bytes == plain)
        // The newest file is in lossless JPEG 2000.
        let decoded = try await doctor.get(url + "/frames/1", accept: "application/octet-stream")
        #expect([decoded.bytes] == (try DICOMFile(checking: plain)).frames([1]))
        let usual = try #require(try await doctor.get(url, accept: Self.multipart).parts.first)
        let converted = try DICOMFile(checking: usual.bytes)
        #expect(usual.contentType == asked && converted.syntax == .explicitLittleEndian)
        #expect(converted.frames([1]) == [decoded.bytes])

        var damaged = try SharedData.bytes(try #require(Self.files["MR_small_jp2klossless"]))
        let frame = try #require(try DICOMFile(checking: damaged).frameRanges?.first?.first)
        damaged.replaceSubrange(frame, with: repeatElement(0xff, count: frame.count))
        #expect(try await doctor.stow([damaged]).status == 200)
        let rendered = try await doctor.get(url + "/rendered")
        #expect(rendered.status == 406 && rendered.shows("cannot be decoded"))
        let stored = try #require(try await doctor.get(url, accept: Self.multipart).parts.first)
        #expect(stored.bytes == damaged && stored.contentType?.hasSuffix(".4.90") == true)
    }

    /// Its transfer syntax says explicit VR, and DCMTK stops at the first implicit element.
    @Test(Tools.sharedData) func anIrregularJPEGIsRendered() async throws {
        let file = try SharedData.bytes(try #require(Self.files["SC_rgb_jpeg_dcmtk"]))
        let start = 144 + Int(file[140]) + Int(file[141]) << 8
        let pixels = try #require(file.firstRange(of: [0xe0, 0x7f, 0x10, 0, 0x4f, 0x42, 0, 0]))
        func element(_ number: UInt8, _ value: [UInt8]) -> [UInt8] {
            [0x28, 0, number, 0, UInt8(value.count), 0, 0, 0] + value
        }
        var irregular = Array(file[..<start])
        irregular += element(2, [3, 0]) + element(4, Array("YBR_FULL".utf8)) + element(6, [0, 0])
        irregular += element(0x10, [100, 0]) + element(0x11, [100, 0])
        for (number, value) in [UInt8(8), 8, 7, 0].enumerated() {
            irregular += [0x28, 0, UInt8(number), 1, 2, 0, 0, 0, value, 0]
        }
        irregular += [0xe0, 0x7f, 0x10, 0] + file[pixels.upperBound...]
        let png = try await PixelTools.render(irregular, .init(isPNG: true))
        #expect(Array(png[16..<24]) == [0, 0, 0, 100, 0, 0, 0, 100])
    }

    @Test(Tools.sharedData) func aSequenceInheritsTheCharacterSet() throws {
        let file = try DICOMFile(
            checking: try SharedData.bytes(try #require(Self.files["chrSQEncoding1"])))
        let json = try JSONDocument(parsing: try DICOMJSON(file, base64: Base64.encode).bytes).root
        #expect(json.at("00321064.Value.00100010.Value.Ideographic") == "山田^太郎")
    }

    /// All shared files take too long for every run.
    @Test(Tools.client) func dicomwebClientAgreesWithPydicom() async throws {
        let python = try #require(Tools.python)
        let usual = [
            "CT_small", "MR_small_bigendian", "SC_rgb_jpeg_dcmtk", "chrI2", "chrX2", "chrRuss",
            "image_dfl", "rtdose", "test-SR", "waveform_ecg",
        ]
        let paths = Self.files.filter { name, _ in
            Soak.isOn ? Self.refused[name] == nil : usual.contains(name)
        }.map(\.value.path).sorted()
        try await TestNetwork.with(["Hospital"]) { network in
            let arguments =
                [Tools.path("Tests/Interop/dicomweb.py"), network[0].url + "/dicomweb"]
                + [try network[0].administrator.token] + paths
            let result = try await BlockingPool.run { try Tools.run(python, arguments) }
            #expect(result.status == 0 && result.output.contains("checked"), "\(result.output)")
        }
    }
}
