import CairnKit
import Foundation
import ImagingParser
import LocalEtcd

/// One CT series sent by STOW-RS to a node and then to Orthanc, and the time of its metadata.
enum DICOMBench {
    private static let slicesUsual = 600
    /// Slices of one request, as gateways and `dicomweb-client` users send them.
    private static let batch = 20
    private static let connections = 2
    private static let metadataReads = 9
    /// Scanners write about as many as this beside the standard attributes.
    private static let privateAttributes = 150
    private static let plugin = "/usr/share/orthanc/plugins/libOrthancDicomWeb.so"
    private static let type = "application/dicom"
    private static let multipart = MultipartWriter(boundary: "0f3cf5c0-70e0-41ef-baef-c6f9f65ec3e1")

    private struct Figures {
        let batched, single: Measured
        let metadata: Latencies
    }

    static func run(slices: Int, folder: BenchFolder) async throws -> BenchResult {
        let slices = slices == 0 ? slicesUsual : slices
        let orthanc = try await measureOrthanc(slices, folder)
        let server = try ServerProcess(data: folder.path + "/data")
        defer { server.stop() }
        let own = try await measure(
            slices, server.address, [("Authorization", "Bearer \(try await server.token())")])
        let details = [("", "", own), ("orthanc_", "Orthanc, ", orthanc)].flatMap {
            key, name, figures in
            [
                BenchResult.Detail(
                    name: "\(key)single", words: "\(name)one slice a request:",
                    value: figures.single.perSecond, unit: "instances/s"),
                BenchResult.Detail(
                    name: "\(key)metadata_p50_ms", words: "\(name)metadata of the series, p50:",
                    value: figures.metadata.percentile(0.5), unit: "ms"),
            ]
        }
        return BenchResult(
            name: "dicom", own.batched, unit: "instances/s", bound: orthanc.batched.perSecond,
            boundName: "Orthanc", fsyncP99Ms: folder.fsyncP99(bytes: 512 * 1024), details: details)
    }

    /// Measures Orthanc with its default settings, under which it too syncs each file.
    private static func measureOrthanc(_ slices: Int, _ folder: BenchFolder) async throws -> Figures
    {
        let port = try LoopbackPorts.reserve()
        guard FileManager.default.fileExists(atPath: plugin),
            let address = HTTPURL(base: "http://127.0.0.1:\(port)")
        else {
            throw CommandFailure.usage(
                "Orthanc is not installed",
                hint: "install the packages orthanc and orthanc-dicomweb")
        }
        let settings = """
            {"StorageDirectory": "\(folder.path)/orthanc",
            "HttpPort": \(port), "RemoteAccessAllowed": false, "DicomServerEnabled": false,
            "Plugins": ["\(plugin)"], "DicomWeb": {"Enable": true, "Root": "/dicomweb/"}}
            """
        try FileWriting.write(Array(settings.utf8), to: folder.path + "/orthanc.json")
        let process = try LocalProcess(
            ["/usr/sbin/Orthanc", folder.path + "/orthanc.json"],
            environment: ["LC_ALL": "C.UTF-8"],
            log: folder.path + "/orthanc.log")
        defer { process.stop() }
        while !process.lines.contains(where: { $0.contains("Orthanc has started") }) {
            guard process.isRunning else { throw failure("Orthanc did not start") }
            try await Task.sleep(for: .milliseconds(50))
        }
        return try await measure(slices, address, [])
    }

    private static func measure(
        _ slices: Int, _ server: HTTPURL, _ headers: [(String, String)]
    )
        async throws -> Figures
    {
        let accept = [("Accept", "application/dicom+json")] + headers
        let posts = PreparedRequests(
            server: server, headers: accept + [("Content-Type", multipart.contentType(parts: type))]
        )
        let first = series(1, slices: slices)
        let batched = try await store(first, batch: batch, posts)
        let single = try await store(series(2, slices: slices), batch: 1, posts)
        let reads = PreparedRequests(server: server, headers: accept)
        let metadata = try await reads.measure(connections: 1) { number in
            number < metadataReads
                ? .init("/dicomweb/studies/\(first.study)/series/\(first.series)/metadata") : nil
        } check: { answer in
            guard
                try JSONDocument(parsing: answer.body).root.elements.count(where: { _ in true })
                    == slices
            else { throw failure("the metadata lacks instances (status \(answer.status))") }
        }
        return Figures(batched: batched, single: single, metadata: metadata.latencies)
    }

    private static func series(_ number: Int, slices: Int) -> SampleCT {
        var series = SampleCT(study: "2.25.100\(number)", slices: slices, size: 512)
        series.attributes.set(.patientID, .lo, "BENCH")
        series.attributes.set(.patientName, .pn, "Phantom^Chest")
        series.attributes.set(0x0019_0010, .lo, "CAIRN BENCH")
        for place in 0..<privateAttributes {
            let tag = DICOMTag(integerLiteral: 0x0019_1000 + UInt32(place))
            series.attributes.set(tag, place.isMultiple(of: 2) ? .ds : .lo, "\(place).25")
        }
        return series
    }

    private static func store(_ series: SampleCT, batch: Int, _ requests: PreparedRequests)
        async throws -> Measured
    {
        let pixels = series.pixels(series.slices / 2)
        var measured = try await requests.measure(connections: connections) { number in
            let first = 1 + number * batch
            guard first <= series.slices else { return nil }
            let files = (first...min(first + batch - 1, series.slices)).map {
                series.file($0, pixels: pixels)
            }
            return .init("/dicomweb/studies", body: multipart.body(files, contentType: type))
        } check: { answer in
            guard answer.status == 200 else {
                throw failure("STOW-RS gave status \(answer.status)")
            }
        }
        measured.done = series.slices
        return measured
    }

    private static func failure(_ message: String) -> CommandFailure {
        CommandFailure(.checkFailed, "not-accepted", message, hint: "run it again")
    }
}
