import Foundation
import ImagingParser
import LocalEtcd
import Testing

/// The program with DCMTK's `storescu`.
@Suite struct DICOMListenerTests {
    @Test func aStoredImageSurvivesAKillAndIsNeverPlain() async throws {
        let folder = try TempFolder("dicom")
        let port = try LoopbackPorts.reserve()
        var scan = SampleCT(study: "2.25.1", slices: 1, size: 64)
        scan.attributes.set(.patientID, .lo, "4711")
        scan.attributes.set(.patientName, .pn, "Quillfeather^Ada")
        try folder.write(Data(scan.file(1)), to: "1.dcm")
        let data = folder.path + "/data"
        let listen = ["--dicom-listen", "127.0.0.1:\(port)"]
        let first = try await RunningServer.start(data, arguments: listen)
        let arguments = ["-v", "-aec", "CAIRN", "127.0.0.1", "\(port)", folder.url("1.dcm").path]
        let sent = try await ChildProcess("/usr/bin/storescu", arguments).result(
            timeoutSeconds: 120)
        try await first.kill()
        #expect((sent.stdout + sent.stderr).contains("Store Response (Success)"), "\(sent)")
        let plain = try await ChildProcess("/bin/grep", ["-rl", "Quillfeather", data]).result(
            timeoutSeconds: 120)
        #expect(plain.exit == 1, "\(plain)")

        let second = try await RunningServer.start(data, arguments: listen)
        #expect(try await second.client().count("ImagingStudy") == 1)
        #expect(try await second.run(["person", "list"]).stdout.contains("radiographer  0 keys"))
        #expect(try await second.stop().exit == 0)
    }
}
