@testable import Imaging
@testable import ImagingParser
@testable import NodeTestSupport
import Testing

/// Pixels agree with the attributes that describe them.
@Suite(.features, Tools.dicom) struct PixelTests {
    private static func image(_ study: Int, _ more: [(DICOMTag, ValueRepresentation, String)])
        -> SampleCT
    {
        var ct = SampleCT(study: "2.25.\(study)", slices: 1, patient: "A1", name: "Lovelace^Ada")
        for (tag, type, text) in more { ct.attributes.set(tag, type, text) }
        return ct
    }

    /// The greys of a PNG with one row.
    private static func greys(_ png: [UInt8]) throws -> [UInt8] {
        let start = try #require(png.firstRange(of: "IDAT".utf8)).upperBound + 2
        let row = try #require(SystemLibraries().inflate(png[start...], limitBytes: 100))
        return row.dropFirst().reduce(into: []) { greys, byte in
            let left = greys.last ?? 0
            let predictions: [UInt8] = [0, left, 0, left / 2, left]
            greys.append(byte &+ predictions[Int(row[0])])
        }
    }

    @Test func eachFrameHasItsOwnRescaleAndWindow() async throws {
        func rescale(_ intercept: String, _ slope: String) -> [UInt8] {
            Elements.sequence(
                0x0028_9145,
                [
                    Elements.text(.rescaleIntercept, .ds, intercept)
                        + Elements.text(.rescaleSlope, .ds, slope)
                ])
        }
        func window(_ center: String, _ width: String, _ function: String) -> [UInt8] {
            let item =
                Elements.text(.windowCenter, .ds, center) + Elements.text(.windowWidth, .ds, width)
            return Elements.sequence(
                0x0028_9132, [item + Elements.text(.voiLUTFunction, .cs, function)])
        }
        var ct = Self.image(
            1, [(.rows, .us, "1"), (.columns, .us, "4"), (.numberOfFrames, .is, "4")])
        let shared = window("150", "300", "LINEAR") + rescale("-500", "1")
        let small = window("0.15", "0.3", "LINEAR_EXACT") + rescale("0", "0.001")
        ct.attributes.set(0x5200_9229, .sq, bytes: Elements.items([shared]))
        ct.attributes.set(
            0x5200_9230, .sq,
            bytes: Elements.items([[], rescale("-2000", "2"), rescale("300", "-1"), small]))
        let stored = [
            500, 600, 700, 800, 1000, 1050, 1100, 1150, 300, 200, 100, 0, 0, 100, 200, 300,
        ]
        let file = ct.file(1, pixels: stored.flatMap { Elements.word($0, 2) })
        for bytes in [
            file, try await PixelTools.run("dcmconv", ["+ti"], file),
            try await PixelTools.run("dcmcjpls", [], file),
        ] {
            for frame in 1...4 {
                let greys = try Self.greys(
                    try await PixelTools.render(bytes, .init(frame: frame, isPNG: true)))
                let isClose = greys.elementsEqual([0, 85, 170, 255]) { abs(Int($0) - $1) <= 1 }
                #expect(isClose, "frame \(frame): \(greys)")
            }
        }
        let asked = PixelTools.Window(center: 50, width: 300, function: "linear")
        let png = try await PixelTools.render(file, .init(frame: 2, isPNG: true, window: asked))
        #expect(try Self.greys(png) == [85, 170, 255, 255])
    }

    @Test func retrievalFollowsTheStandard() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let doctor = network[0].administrator
            try await decodeColours(doctor)
            try await serveVideo(doctor)
            let query =
                "/dicomweb/studies?accept=application/dicom+json&charset=utf-8&orderby=-StudyDate"
            let reply = try await doctor.get(query, accept: "text/html")
            #expect(reply.status == 200 && reply.header("warning")?.contains("orderby") == true)
            for (query, status) in [
                ("accept=text/html", 406), ("accessionnumber=7", 400), ("_=1", 200),
            ] {
                #expect(try await doctor.get("/dicomweb/studies?\(query)").status == status)
            }
            let png = try await doctor.get(Self.image(1, []).path(1) + "/rendered?accept=image/png")
            #expect(png.header("content-type") == "image/png")
        }
    }

    private func decodeColours(_ doctor: TestPerson) async throws {
        func repeated(_ values: [UInt8], _ count: Int) -> [UInt8] {
            Array(repeatElement(values, count: count).joined())
        }
        let ct = Self.image(
            1,
            [
                (.samplesPerPixel, .us, "3"), (.photometricInterpretation, .cs, "RGB"),
                (.planarConfiguration, .us, "0"), (.bitsAllocated, .us, "8"),
                (0x0028_0101, .us, "8"), (0x0028_0102, .us, "7"),
            ])
        let red = ct.file(1, pixels: repeated([255, 0, 0], 256))
        let subsampled = try await PixelTools.run("dcmcjpeg", ["+eb", "+un", "+q", "100"], red)
        var planar = try await PixelTools.run("dcmcjpls", [], red)
        planar[
            try #require(try DICOMFile(checking: planar).dataSet[.planarConfiguration]).range
                .lowerBound] = 1
        for (file, expected) in [
            (subsampled, repeated([76, 76, 85, 255], 128)),
            (planar, repeated([255], 256) + repeated([0], 512)),
        ] {
            #expect(try await doctor.stow([file]).status == 200)
            for path in ["/frames/1", "/bulk/7FE00010"] {
                let reply = try await doctor.get(
                    ct.path(1) + path,
                    accept: #"multipart/related; type="application/octet-stream""#)
                #expect(try reply.parts.map(\.bytes) == [expected])
            }
        }
    }

    private func serveVideo(_ doctor: TestPerson) async throws {
        let ct = Self.image(2, [])
        for (number, type) in [("100", "video/mpeg"), ("102.1", "video/mp4")] {
            var writer = DICOMWriter(
                syntax: TransferSyntax("1.2.840.10008.1.2.4." + number), isExplicit: true)
            writer.set(.study, .ui, ct.study)
            writer.set(.series, .ui, ct.series)
            writer.set(.numberOfFrames, .is, "30")
            writer.set(.pixelData, encoded: Elements.encapsulated([[1, 2], [3, 4]]))
            let file = writer.file(
                sopClass: "1.2.840.10008.5.1.4.1.1.77.1.1.1", instance: ct.series + ".1")
            #expect(try await doctor.stow([file]).status == 200)
            let bulk = ct.path(1) + "/bulk/7FE00010"
            #expect(try await doctor.get(bulk).parts.map(\.bytes) == [[1, 2, 3, 4]])
            #expect(try await doctor.get(bulk, accept: type).bytes == [1, 2, 3, 4])
            #expect(try await doctor.get(ct.path(1) + "/frames/1").status == 406)
        }
    }
}
